// Two workers add to a balance under a lock, but the store ignores their fencing tokens.
//
//     node fencing.mjs           fails: a worker that was frozen overwrites newer deposits
//     node fencing.mjs --fixed   passes

import assert from "node:assert/strict";
import { LostError } from "otterkeeper";
import { simulate } from "otterkeeper/testing";

class StaleTokenError extends Error {}

/** Stands for a database outside of the cluster. */
class Store {
  balance = 0;
  deposits = 0;

  read() {
    return this.balance;
  }

  write(token, balance) {
    this.balance = balance;
    this.deposits++;
  }
}

class FencedStore extends Store {
  #highest = 0n;

  #admit(token) {
    if (token < this.#highest) throw new StaleTokenError();
    this.#highest = token;
  }

  // Reads count too, or an old holder could write between the new one's read and its write.
  read(token) {
    this.#admit(token);
    return super.read();
  }

  write(token, balance) {
    this.#admit(token);
    super.write(token, balance);
  }
}

async function deposit(client, store) {
  try {
    await client.lock("/locks/balance", async ({ token }) => {
      const balance = store.read(token);
      await client.clock.sleep(500); // The write is on its way, so no signal can stop it.
      store.write(token, balance + 1);
    });
  } catch (error) {
    if (!(error instanceof LostError || error instanceof StaleTokenError)) throw error;
  }
}

for (let seed = 1; seed <= 20; seed++) {
  await simulate(
    async (cluster) => {
      const store = process.argv.includes("--fixed") ? new FencedStore() : new Store();
      const work = async () => {
        const client = await cluster.connect();
        while (store.deposits < 100) await deposit(client, store);
      };
      await Promise.all([work(), work()]);
      assert.equal(store.balance, store.deposits, "a deposit was lost");
    },
    { seed, faults: true },
  );
}
console.log("no deposit was lost in 20 runs");
