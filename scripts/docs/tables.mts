/**
 * Gives each cell of a rendered table the heading of its column, as the attribute `data-column`. On a phone, `site.css`
 * shows the cells of a row below each other, and needs that to label them.
 */
export function labelCells(html: string): string {
  return html.replace(/<table>.*?<\/table>/gs, (table) => {
    const headings = [...table.matchAll(/<th\b[^>]*>(.*?)<\/th>/gs)].map(([, text = '']) => text.replace(/<.*?>/g, ''));
    let cell = 0;
    return table.replace(/<td\b/g, () => `<td data-column="${headings[cell++ % headings.length]}"`);
  });
}
