/**
 * The manual links to a doc comment through its source file, as in [`LockKeys`](../lib/api/options.ts), because that
 * works on GitHub. On the site, such a link leads to the part of the reference that its text names, and a link to
 * `lib/index.ts` leads to the start of the reference.
 */
import type { CommentDisplayPart, DocumentReflection, ProjectReflection, Router } from 'typedoc';
import { fromRoot } from './guide.mjs';

export function resolveSourceLinks(project: ProjectReflection, router: Router, warn: (message: string) => void): void {
  const resolveIn = (page: ProjectReflection | DocumentReflection, parts: CommentDisplayPart[]): void => {
    for (const [index, part] of parts.entries()) {
      if (part.kind !== 'relative-link' || part.target === undefined) continue;
      const file = fromRoot(project.files.resolvePath(part.target) ?? '');
      if (!/^lib\/.*\.ts$/.test(file)) continue;

      // TypeDoc has split the link into parts: the text up to "[", the name as code, "](", and the address.
      const name = /^`(.+)`\]\($/.exec(`${parts[index - 2]?.text}${parts[index - 1]?.text}`)?.[1];
      const target = file === 'lib/index.ts' ? project : project.getChildByName(name ?? '');
      if (target === undefined) {
        warn(`The page "${page.name}" links to ${file}, but ${name ?? 'the text of the link'} is not in the reference`);
      } else {
        parts[index] = { kind: 'text', text: router.baseRelativeUrl(page, router.getFullUrl(target)) };
      }
    }
  };
  resolveIn(project, project.readme ?? []);
  for (const page of project.documents ?? []) resolveIn(page, page.content);
}
