/** Arranges the API reference by the tasks of `tasks.mts`. TypeDoc would group it by kind, and sort it by name. */
import { type ContainerReflection, type ProjectReflection, ReflectionGroup } from 'typedoc';
import { EXPORTS, PIP_SERVICES, REDIS_LOCK_MEMBERS, type Tasks } from './tasks.mjs';

const LOW_SEARCH_RANK = 0.3;

export function groupReference(project: ProjectReflection, warn: (message: string) => void): void {
  groupByTask(project, EXPORTS, warn);
  groupByTask(project.getChildByName('RedisLock') as ContainerReflection, REDIS_LOCK_MEMBERS, warn);
}

function groupByTask(owner: ContainerReflection, tasks: Tasks, warn: (message: string) => void): void {
  const children = owner.children ?? [];
  const listed = Object.values(tasks).flat();
  for (const { name } of children.filter((child) => !listed.includes(child.name))) {
    warn(`Add ${name} of ${owner.name} to a task in scripts/docs/tasks.mts`);
  }
  for (const name of listed.filter((name) => !children.some((child) => child.name === name))) {
    warn(`scripts/docs/tasks.mts lists ${name}, which ${owner.name} does not have`);
  }

  owner.groups = Object.entries(tasks).map(([title, names]) => {
    // A name can stand for both a value and a type, as `ErrorCode` does.
    const members = names.flatMap((name) => children.filter((child) => child.name === name));
    if (title === PIP_SERVICES) {
      for (const member of members.flatMap((member) => [member, ...(member.children ?? [])])) {
        member.relevanceBoost = LOW_SEARCH_RANK;
      }
    }
    const group = new ReflectionGroup(title, owner);
    group.children = members;
    return group;
  });
}
