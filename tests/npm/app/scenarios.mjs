// What an application does against real servers. It runs unchanged in every runtime.

import { LostError, connect } from "otterkeeper";

function expect(isTrue, what) {
  if (!isTrue) throw new Error(`expected that ${what}`);
}

const aborted = (signal) => new Promise((resolve) => signal.addEventListener("abort", resolve));

async function contenders(client, path, count) {
  while ((await client.children(path)).length < count) await client.clock.sleep(50);
}

const scenarios = {
  async killedLeader({ open, direct, control }) {
    // One of them is connected to the leader.
    const clients = await Promise.all(Array.from({ length: 12 }, () => open(direct, 30_000)));
    const lockAll = ([client, ...rest], work) =>
      client ? client.lock("/killed", () => lockAll(rest, work), { shared: true }) : work();
    await clients[0].create("/count");
    await lockAll(clients, async () => {
      let isKilled = false;
      let writes = 0;
      const writers = clients.map(async (client) => {
        for (let after = 0; after < 3; after += isKilled, writes++) await client.set("/count", "");
      });
      await control("dev", "kill", "leader");
      isKilled = true;
      await Promise.all(writers);
      const { version } = await clients[0].exists("/count", { linearizable: true });
      expect(version === writes, "each write was applied once");
    });
  },

  async binaryValues({ open, direct }) {
    const client = await open(direct);
    const latin1 = new Uint8Array([0x47, 0x72, 0xfc, 0xdf, 0x65]);
    await client.updateConfig("/binary", { password: latin1, user: "ann" });
    const { values } = await client.getConfig("/binary");
    const znode = await client.get("/binary/password");
    expect(values.user === "ann" && znode.data.join() === latin1.join(), "the rest can be read");
    for (const read of [async () => values.password, async () => znode.text]) {
      expect((await read().catch((error) => error.code)) === "NOT_TEXT", "no text is changed");
    }
  },

  async silentNetwork({ open, direct, faulty, control }) {
    const [old, next] = [await open(faulty, 4000), await open(direct)];
    let second;
    const error = await old
      .lock("/silent", async ({ token, signal }) => {
        second = next.lock("/silent", (hold) => signal.aborted && hold.token > token);
        await Promise.all([aborted(signal), control("link", { isSilent: true })]);
      })
      .catch((error) => error);
    expect(error instanceof LostError, "the lock is reported as lost");
    expect(await second, "the old holder stopped first");
    await control("link", { isSilent: false });
    await old.lock("/silent", () => {});
  },

  async cutTransaction({ open, direct, faulty, control }) {
    const [client, other] = [await open(faulty, 30_000), await open(direct, 30_000)];
    const events = await client.watch("/jobs", { recursive: true });
    const paths = ["/jobs", ...Array.from({ length: 5000 }, (_, index) => `/jobs/${index}`)];
    await control("link", { budget: 30_000 });
    await other.transaction(paths.map((path) => ({ op: "create", path })));
    await other.create("/jobs/end");
    for (const path of [...paths, "/jobs/end"])
      expect((await events.next()).value.path === path, `${path} is next`);
    expect((await control("link", {})).cuts === 1, "the connection was cut");
  },

  async sharedWithKazoo({ open, direct, control }) {
    const client = await open(direct);
    const order = [];
    let kazoo;
    const first = await client.lock("/shared", async ({ token }) => {
      kazoo = control("kazooLocks", "/shared").finally(() => order.push("kazoo"));
      await contenders(client, "/shared", 2);
      await client.clock.sleep(300);
      order.push("first");
      return token;
    });
    const second = BigInt(await kazoo);
    const third = client.lock("/shared", ({ token }) => (order.push("third"), token));
    await contenders(client, "/shared", 2);
    await client.clock.sleep(300);
    order.push("release");
    await control("kazooReleases");
    expect(first < second && second < (await third), "the tokens rise");
    expect(order.join() === "first,kazoo,release,third", `they took turns: ${order}`);
  },

  /** The other half of `handover`. */
  async holder({ open, faulty, control }, timeout) {
    const client = await open(faulty, Number(timeout));
    const hangs = (await client.watch("/hang")).next();
    // An ordinary timer shows whether the browser throttles this tab.
    let [tick, longestTick] = [Date.now(), 0];
    const note = () =>
      ([longestTick, tick] = [Math.max(longestTick, Date.now() - tick), Date.now()]);
    setInterval(note, 100);
    await client.lock("/handover", async ({ token, signal, isHeld }) => {
      await control("say", "holds", String(token));
      await Promise.race([aborted(signal), hangs]);
      const end = signal.aborted ? 0 : Date.now() + 2.5 * timeout;
      while (isHeld());
      const stopped = Date.now();
      while (Date.now() < end);
      note();
      await control("say", "stops", {
        stopped,
        longestTick,
        isHidden: globalThis.document?.hidden,
      });
    });
  },
};

export async function main(origin, scenario) {
  const control = async (name, ...args) =>
    (await fetch(`${origin}/${name}`, { method: "POST", body: JSON.stringify(args) })).json();
  const clients = [];
  const open = async (servers, sessionTimeout) => {
    clients.push(await connect({ servers, sessionTimeout, connectTimeout: 30_000 }));
    return clients.at(-1);
  };
  const [name, argument] = scenario.split(",");
  const result = await scenarios[name](
    { open, control, ...(await control("servers")) },
    argument,
  ).then(
    () => "ok",
    (error) => error.stack,
  );
  await Promise.all(clients.map((client) => client.close()));
  await control("say", "result", result);
}
