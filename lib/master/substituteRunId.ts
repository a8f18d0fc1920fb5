/** Provides a run id for a server that does not report one. `protocol/lua/assignRunId.lua` explains how. */

import { randomUUID } from 'node:crypto';
import { GUARD_KEY } from '../protocol/constants';
import { LUA } from '../protocol/scripts.generated';
import { unexpectedReplyError } from '../protocol/replies';
import { defineScript, type RunScript, type Script } from '../protocol/Script';
import type { ServerInfo } from '../protocol/ServerInfo';

const ASSIGN_RUN_ID: Script = defineScript(LUA.assignRunId);

export async function withSubstituteRunId(server: ServerInfo, address: string, run: RunScript): Promise<ServerInfo> {
  const runId = await run(ASSIGN_RUN_ID, [GUARD_KEY], [randomUUID().replaceAll('-', ''), server.uptimeS ?? -1]);
  if (typeof runId !== 'string' || !/^\w+$/.test(runId)) throw unexpectedReplyError(address, runId);
  return { ...server, runId };
}
