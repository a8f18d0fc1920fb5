import type { ProjectReflection } from 'typedoc';

/**
 * Turns the code in the headings of the pages into plain text. TypeDoc would leave those words out of the outline, and
 * out of the anchor, which would then differ from the one on GitHub.
 */
export function flattenHeadings(project: ProjectReflection): void {
  for (const parts of [project.readme ?? [], ...(project.documents ?? []).map(({ content }) => content)]) {
    let line = '';
    for (const [index, { kind, text }] of parts.entries()) {
      if (kind === 'code' && /^#+ /.test(line)) parts[index] = { kind: 'text', text: text.replaceAll('`', '') };
      line = (line + text).split('\n').at(-1) ?? '';
    }
  }
}
