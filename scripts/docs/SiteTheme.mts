/** TypeDoc's default theme, with a sidebar that lists the guide before the reference. */
import {
  DefaultTheme,
  type DefaultThemeRenderContext,
  JSX,
  type NavigationElement,
  type PageEvent,
  type ProjectReflection,
  type Reflection,
} from 'typedoc';
import { readChapters } from './guide.mjs';

const REFERENCE = 'API reference';

export class SiteTheme extends DefaultTheme {
  /** A chapter is a heading followed by its pages, because TypeDoc would collapse pages that are nested in it. */
  override buildNavigation(project: ProjectReflection): NavigationElement[] {
    const link = (page: Reflection): NavigationElement => ({ text: page.name, path: this.router.getFullUrl(page) });
    const chapters = readChapters(project);
    const listed = chapters.flatMap(({ pages }) => pages.map(({ document }) => document));
    const unlisted = (project.documents ?? []).filter((page) => !listed.includes(page));
    const tasks = (project.groups ?? []).map(({ title, children }) => ({
      text: title,
      children: children.map((child) => ({ ...link(child), kind: child.kind })),
    }));
    return [
      { text: 'Overview', path: 'index.html' },
      ...chapters.flatMap(({ title, pages }) => [{ text: title }, ...pages.map(({ document }) => link(document))]),
      { text: REFERENCE },
      { ...link(project), text: 'All exports' },
      ...tasks,
      { text: 'More' },
      ...unlisted.map(link),
    ];
  }

  /** Gives the start of the reference a title of its own. TypeDoc would repeat the name of the package. */
  override getRenderContext(page: PageEvent<Reflection>): DefaultThemeRenderContext {
    const context = super.getRenderContext(page);
    if (page.url === this.router.getFullUrl(page.project)) {
      context.header = () =>
        JSX.createElement('div', { class: 'tsd-page-title' }, JSX.createElement('h1', null, REFERENCE));
    }
    return context;
  }
}
