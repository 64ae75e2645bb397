// One table of behaviours for every recipe, in Rust, in JavaScript and on the command line.
//
// Each cell is a process that runs one recipe. A holder prints "holds true", and "lost" when it
// must stop. A follower prints the data of one znode whenever it may have changed. The libraries'
// programs take the commands "freeze", "burst", "drop" and "close" on their input, and print
// "ended" with any error.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { startDev } from "../javascript/servers.mjs";
import { until } from "../javascript/wait.mjs";
import { app, run, start, tool } from "./support.mjs";

/** This name makes a znode a member, a contender and a key at once. */
const VALUE = "a__party____lock__0000000000";
const COMMAND = ["--", "sh", "-c", "trap 'echo lost; exit' TERM; echo holds true; sleep 600 & wait"];
const READ_ONLY = [{ scheme: "world", id: "anyone", permissions: "r" }];
const SECRET = [{ scheme: "world", id: "anyone", permissions: "wa" }];

/** Each recipe's words on the command line, which has no cache. */
const HOLDERS = {
  lock: ["lock", "PATH"],
  semaphore: ["lock", "--limit=2", "PATH"],
  queue: ["queue", "take", "PATH"],
  election: ["elect", "--rejoin", "PATH"],
  member: ["service", "register", "PATH", "address"],
};
const FOLLOWERS = {
  watch: ["watch", "--data", `PATH/${VALUE}`],
  cache: undefined,
  members: ["group", "list", "--follow", "PATH"],
  leader: ["leader", "--follow", "PATH"],
  settings: ["settings", "watch", "PATH"],
};
const REJOINS = ["election", "member"];

class Cell {
  output = "";
  #changes = 0;

  constructor(observer, server, frontEnd, recipe, timeout) {
    Object.assign(this, { observer, server, frontEnd, recipe, timeout });
    this.path = `/${frontEnd}-${recipe}`;
    this.parent = recipe === "queue" ? `${this.path}/taken` : this.path;
    this.isLibrary = frontEnd !== "cli";
  }

  async prepare() {
    await this.observer.ensurePath(this.parent);
    if (this.recipe === "queue") await this.observer.enqueue(this.path, "job");
    if (this.recipe in FOLLOWERS) await this.observer.create(`${this.path}/${VALUE}`, "first");
  }

  launch() {
    const { server, recipe, path, timeout } = this;
    const words = [server, recipe, path, String(timeout)];
    const commandLine = () => [
      ...(HOLDERS[recipe] ?? FOLLOWERS[recipe]).map((word) => word.replace("PATH", path)),
      `--server=${server}`,
      `--session-timeout=${timeout}ms`,
      ...(recipe in HOLDERS ? COMMAND : []),
    ];
    const [program, args] = {
      rust: () => [tool("ACTOR"), words],
      js: () => [process.execPath, ["actor.mjs", ...words]],
      cli: () => [tool("BIN"), commandLine()],
    }[this.frontEnd]();
    this.program = start(program, args, {}, "pipe");
    for (const stream of [this.program.child.stdout, this.program.child.stderr])
      stream.on("data", (bytes) => (this.output += bytes));
  }

  async start() {
    this.launch();
    await this.prints(this.recipe in HOLDERS ? /holds true/ : /first|watching/);
  }

  prints(pattern) {
    return until(() => this.output, (output) => pattern.test(output), pattern);
  }

  command(word) {
    this.program.child.stdin.write(`${word}\n`);
  }

  signal(name) {
    this.program.child.kill(name);
  }

  /** Waits until the servers show that it holds, or that it does not. */
  holds(isHeld) {
    const names = () => this.observer.children(this.parent);
    return until(names, ({ length }) => length > 0 === isHeld, `holding: ${isHeld}`);
  }

  /** Changes the znode, and returns the pattern of its new data. */
  async change() {
    const value = `value-${++this.#changes}-`;
    await this.observer.set(`${this.path}/${VALUE}`, value);
    return new RegExp(value);
  }

  async follows() {
    await this.prints(await this.change());
  }

  otterkeeper(...words) {
    return run(tool("BIN"), [...words, `--server=${this.server}`]);
  }
}

async function metric(server, name) {
  const text = await (await fetch(`http://${server}/metrics`)).text();
  return Number(new RegExp(`^otterkeeper_${name} (\\d+)`, "m").exec(text)[1]);
}

/** Only the observer's session is left. */
const allExpired = (cell) => until(() => metric(cell.server, "sessions"), (count) => count <= 1);

/** Each row has a session timeout, and what holders and followers must do. */
const TABLE = {
  "an expiry": {
    timeout: 4000,
    async holder(cell, together) {
      await cell.start();
      cell.signal("SIGSTOP");
      await together(() => allExpired(cell));
      cell.signal("SIGCONT");
      await cell.prints(/lost|registered again/);
      await cell.holds(REJOINS.includes(cell.recipe));
    },
    async follower(cell, together) {
      await cell.start();
      cell.signal("SIGSTOP");
      await together(() => allExpired(cell));
      const missed = await cell.change();
      cell.signal("SIGCONT");
      await cell.prints(missed);
      await cell.follows();
    },
  },
  "a freeze": {
    timeout: 4000,
    async holder(cell) {
      await cell.start();
      if (cell.isLibrary) {
        cell.command("freeze");
        await cell.prints(/held|lost/);
        assert.doesNotMatch(cell.output, /held true/);
        return;
      }
      cell.signal("SIGSTOP");
      // A service keeps running without its registration.
      if (cell.recipe === "member") await cell.holds(false);
      else await cell.prints(/lost/);
      assert.equal(/lost/.test(cell.output), cell.recipe !== "member");
    },
    async follower(cell) {
      await cell.start();
      cell.signal("SIGSTOP");
      const missed = await cell.change();
      await sleep(3000);
      cell.signal("SIGCONT");
      await cell.prints(missed);
    },
  },
  "a refusal": {
    timeout: 30_000,
    async holder(cell) {
      const { observer, path } = cell;
      if (cell.recipe === "member") {
        await cell.start();
        await cell.otterkeeper("quota", "set", path, "--hard-count=1");
        await observer.delete(`${path}/${(await observer.children(path))[0]}`);
        await sleep(1000);
        await cell.holds(false);
        await cell.otterkeeper("quota", "delete", path);
        await cell.holds(true);
        await observer.setAcl(path, [{ ...READ_ONLY[0], permissions: "rd" }]);
        await observer.delete(`${path}/${(await observer.children(path))[0]}`);
      } else {
        await observer.setAcl(cell.parent, READ_ONLY);
        cell.launch();
      }
      await cell.prints(/NO_AUTH|permission denied/);
    },
    async follower(cell) {
      // A watch is set whatever the ACL says, and leaves out what it hides.
      if (cell.recipe === "watch") return;
      await cell.observer.setAcl(cell.path, SECRET);
      cell.launch();
      await cell.prints(/NO_AUTH|permission denied/);
    },
  },
  "a burst": {
    timeout: 30_000,
    async holder(cell) {
      if (!cell.isLibrary) return;
      await cell.start();
      cell.command("burst");
      await cell.prints(/answered/);
      assert.doesNotMatch(cell.output, /lost/);
    },
    async follower(cell) {
      await cell.start();
      if (cell.isLibrary) cell.command("burst");
      const changes = await Promise.all(Array.from({ length: 100 }, () => cell.change()));
      await cell.prints(changes.at(-1));
      if (cell.isLibrary) await cell.prints(/answered/);
    },
  },
  "a dropped handle": {
    timeout: 30_000,
    async holder(cell) {
      if (!cell.isLibrary) return;
      await cell.start();
      cell.command("drop");
      await cell.holds(false);
    },
    async follower(cell) {
      if (!cell.isLibrary) return;
      await cell.start();
      cell.command("drop");
      // A leader's one-shot watches stay until they fire.
      if (cell.recipe === "leader") {
        cell.command("burst");
        await cell.prints(/answered/);
        await cell.observer.delete(`${cell.path}/${VALUE}`);
      }
    },
    afterwards: (server) => until(() => metric(server, "watches"), (count) => count === 0),
  },
  "a close": {
    timeout: 40_000,
    async holder(cell) {
      await cell.start();
      if (cell.isLibrary) cell.command("close");
      else cell.signal("SIGTERM");
      await cell.prints(/lost/);
      await cell.holds(false);
    },
    async follower(cell) {
      await cell.start();
      if (cell.isLibrary) {
        cell.command("close");
        await cell.prints(/ended/);
      } else {
        cell.signal("SIGTERM");
        await cell.program.exited;
      }
    },
    afterwards: (server) => until(() => metric(server, "sessions"), (count) => count === 1),
  },
};

/** Returns a function that waits for `count` callers, and then runs the last one's action once. */
function barrier(count) {
  let arrive;
  const all = new Promise((resolve) => (arrive = resolve));
  return (action) => {
    if (--count === 0) arrive(action());
    return all;
  };
}

for (const [behaviour, row] of Object.entries(TABLE)) {
  test(`every recipe through ${behaviour}`, { timeout: 180_000 }, async (context) => {
    const { connect } = await import(join(app, "node_modules/otterkeeper/dist/index.js"));
    const dev = startDev(["--nodes=1", "--http=127.0.0.1:0", "--zk=127.0.0.1:0"]);
    const cells = [];
    let observer = undefined;
    context.after(async () => {
      await Promise.all(cells.map((cell) => cell.program?.stop("SIGKILL")));
      await observer?.close();
      await dev.stop();
    });
    const [server] = JSON.parse(await dev.line()).http;
    observer = await connect({ servers: server, sessionTimeout: 40_000, requestTimeout: 60_000 });
    for (const [recipe, words] of Object.entries({ ...HOLDERS, ...FOLLOWERS }))
      for (const frontEnd of words ? ["rust", "js", "cli"] : ["rust", "js"])
        cells.push(new Cell(observer, server, frontEnd, recipe, row.timeout));
    const together = barrier(cells.length);
    const check = async (cell) => {
      try {
        await cell.prepare();
        await row[cell.recipe in HOLDERS ? "holder" : "follower"](cell, together);
      } catch (error) {
        throw new Error(`${cell.path}: ${error.message}\n${cell.output}`, { cause: error });
      }
    };
    await Promise.all(cells.map(check));
    await row.afterwards?.(server);
  });
}
