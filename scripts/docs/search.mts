/** What the search finds: sections instead of whole pages, so that a result opens at the text that matched. */
import {
  Comment,
  type CommentDisplayPart,
  DocumentReflection,
  type IndexEvent,
  type ProjectReflection,
  ReflectionKind,
  type Router,
  Slugger,
} from 'typedoc';

/** The pages for users explain a term, while doc comments and the pages for reviewers mostly just use it. */
const USER_PAGE = /^(index|docs\/[^/]+)\.html$/;
const USER_PAGE_RANK = 3;

/** A result that TypeDoc has no reflection for, such as a section. It exists only in the search index. */
export class SearchEntry extends DocumentReflection {
  constructor(
    project: ProjectReflection,
    name: string,
    readonly url: string,
  ) {
    super(name, project, [], {});
  }
}

export function prepareSearch(event: IndexEvent, project: ProjectReflection, router: Router): void {
  const add = (name: string, url: string, fields: Record<string, string>, rank = 1): void => {
    const entry = new SearchEntry(project, name, url);
    entry.relevanceBoost = rank;
    event.searchResults.push(entry);
    event.searchFields.push(fields);
  };
  const addSections = (title: string, url: string, content: readonly CommentDisplayPart[]): void => {
    const slugger = new Slugger({ lowercase: true });
    const rank = USER_PAGE.test(url) ? USER_PAGE_RANK : 1;
    for (const [index, { heading, text }] of splitAtHeadings(content).entries()) {
      const name = index === 0 ? title : `${title} › ${heading}`;
      add(name, `${url}#${slugger.slug(heading)}`, { name: heading, document: text }, rank);
    }
  };

  for (const result of [...event.searchResults]) {
    const url = router.getFullUrl(result);
    if (result.isDocument()) {
      addSections(result.name, url, result.content);
    } else if (result.parent?.kindOf(ReflectionKind.TypeLiteral)) {
      // TypeDoc would show a name such as "ErrorCode.__type.CLOSED".
      const comment = Comment.combineDisplayParts(result.comment?.summary);
      add(result.getFullName().replaceAll('.__type', ''), url, { name: result.name, comment });
    } else if (result.inheritedFrom?.reflection === undefined || result.parent?.name === 'RedisLock') {
      // The search shows ten results. Copies of one inherited option would fill half of them, so only the original stays.
      continue;
    }
    event.removeResult(event.searchResults.indexOf(result));
  }
  addSections('Overview', 'index.html', project.readme ?? []);
}

function splitAtHeadings(content: readonly CommentDisplayPart[]): readonly { heading: string; text: string }[] {
  const markdown = content
    // Code is indented, because a comment in a shell script would otherwise look like a heading.
    .map(({ kind, text }) => (kind === 'code' ? text.replaceAll('\n', '\n ') : text))
    .join('');
  const withoutAddresses = markdown.replace(/\]\([^)]*\)/g, ']');
  const sections = withoutAddresses.split(/^#+ /m).slice(1);
  return sections.map((text) => ({ heading: text.replace(/\s*\n.*/s, ''), text }));
}
