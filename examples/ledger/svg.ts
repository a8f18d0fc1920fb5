/** Minimal SVG helpers, shared by the demo's timeline and the benchmark's chart. */

type Attributes = Readonly<Record<string, string | number>>;

const INK = '#1f2328';
const PAPER = '#ffffff';

/** A complete image. It has its own background, so that it is legible on both light and dark pages. */
export function svg(title: string, width: number, height: number, elements: readonly string[]): string {
  const size = `width="${width}" height="${height}" viewBox="0 0 ${width} ${height}"`;
  return `<svg xmlns="http://www.w3.org/2000/svg" ${size} role="img" font-family="sans-serif" font-size="14" fill="${INK}">
<title>${escapeXml(title)}</title>
${[rect({ x: 0, y: 0, width, height, rx: 6, fill: PAPER }), ...elements].join('\n')}
</svg>
`;
}

export function rect(attributes: Attributes): string {
  return `<rect${formatAttributes(attributes)}/>`;
}

export function text(content: string, attributes: Attributes): string {
  return `<text${formatAttributes(attributes)}>${escapeXml(content)}</text>`;
}

function formatAttributes(attributes: Attributes): string {
  return Object.entries(attributes)
    .map(([name, value]) => ` ${name}="${typeof value === 'number' ? Number(value.toFixed(2)) : escapeXml(value)}"`)
    .join('');
}

function escapeXml(content: string): string {
  return content.replace(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`);
}
