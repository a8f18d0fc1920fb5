/**
 * The TypeDoc plugin that turns the manual into a guide, and groups the reference by task. It reports each problem as a
 * warning, on which `npm run docs` fails.
 */
import { type Application, Converter, IndexEvent, MarkdownEvent, ReflectionKind, RendererEvent } from 'typedoc';
import { flattenHeadings } from './headings.mjs';
import { titlePages } from './guide.mjs';
import { groupReference } from './reference.mjs';
import { SiteRouter } from './SiteRouter.mjs';
import { SiteTheme } from './SiteTheme.mjs';
import { prepareSearch } from './search.mjs';
import { resolveSourceLinks } from './sourceLinks.mjs';
import { labelCells } from './tables.mjs';

/** The priority of a listener that must run after those of TypeDoc. */
const LAST = -1_000;

export function load(app: Application): void {
  const warn = (message: string): void => app.logger.warn(message);

  // With a module for each entry point, every name in the search would start with "index".
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const module of project.getChildrenByKind(ReflectionKind.Module)) project.mergeReflections(module, project);
  });
  app.converter.on(
    Converter.EVENT_RESOLVE_END,
    ({ project }) => {
      groupReference(project, warn);
      flattenHeadings(project);
      titlePages(project);
    },
    LAST,
  );

  app.renderer.defineRouter('site', SiteRouter);
  app.renderer.defineTheme('site', SiteTheme);
  app.renderer.on(RendererEvent.BEGIN, ({ project }) => {
    const router = app.renderer.router as SiteRouter;
    resolveSourceLinks(project, router, warn);
    app.renderer.on(IndexEvent.PREPARE_INDEX, (event) => prepareSearch(event, project, router));
  });
  app.renderer.on(MarkdownEvent.PARSE, (event) => (event.parsedText = labelCells(event.parsedText)), LAST);
}
