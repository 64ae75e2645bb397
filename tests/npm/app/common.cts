// The package, as a CommonJS project with TypeScript sees it.

import { connect } from "otterkeeper";
import { simulate } from "otterkeeper/testing";

void simulate(async (cluster): Promise<bigint | undefined> => {
  const client = await connect(cluster.options());
  const events = await client.watch("/a");
  await client.create("/a");
  for await (const { zxid } of events) return zxid;
});
