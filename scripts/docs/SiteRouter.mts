/** The addresses of the site's pages. */
import { KindRouter, type Reflection, type RouterTarget } from 'typedoc';
import { fileOf } from './guide.mjs';
import { SearchEntry } from './search.mjs';

export class SiteRouter extends KindRouter {
  /** A page keeps the path of its Markdown file, so that a new title does not break the links to it. */
  protected override getIdealBaseName(reflection: Reflection): string {
    return reflection.isDocument() ? fileOf(reflection).replace(/\.md$/, '') : super.getIdealBaseName(reflection);
  }

  override getFullUrl(target: RouterTarget): string {
    return target instanceof SearchEntry ? target.url : super.getFullUrl(target);
  }
}
