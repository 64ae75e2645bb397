// Films the page frame by frame in its own time, so that a slow machine makes the same GIF.
import { createRequire } from "node:module";

const require = createRequire(import.meta.url);
const { GIFEncoder, applyPalette, quantize } = require(process.env.OTTERKEEPER_GIFENC);
const { PNG } = require(process.env.OTTERKEEPER_PNGJS);

const FRAME_MS = 100;
/** The palette's last entry, for pixels that stay as they are. */
const SAME = 127;
/** More would take the README's loop beyond its size. */
const COLOURS = 96;

/** Runs in the page before it loads: frames and CSS animations then wait for `nextFrame`. */
export function stopClock() {
  const due = [];
  let now = 0;
  window.requestAnimationFrame = (callback) => due.push(callback);
  window.nextFrame = async (ms) => {
    // The parts of the page take turns to be drawn, so a picture takes several frames.
    for (let turn = 0; turn < 6; turn += 1) {
      now += ms / 6;
      due.splice(0).forEach((callback) => callback(now));
      await new Promise((done) => { setTimeout(done); });
    }
    for (const animation of document.getAnimations()) {
      animation.pause();
      animation.currentTime += ms;
    }
  };
}

export class Film {
  /** @type {Buffer[]} */
  frames = [];

  /** @param {import("playwright-core").Page} page */
  constructor(page) {
    this.page = page;
  }

  /** @param {number} ms */
  async roll(ms) {
    for (let passed = 0; passed < ms; passed += FRAME_MS) {
      await this.page.evaluate((ms) => window.nextFrame(ms), FRAME_MS);
      this.frames.push(await this.page.screenshot());
    }
  }

  /** @param {import("playwright-core").Locator} part What has to appear within 20 s. */
  async rollUntil(part) {
    for (let passed = 0; !(await part.count()); passed += FRAME_MS) {
      if (passed > 20_000) throw new Error(`${part} never appeared`);
      await this.roll(FRAME_MS);
    }
  }

  /** @returns {Uint8Array} A loop in which each frame has only the pixels that changed. */
  gif() {
    const samples = this.frames.filter((_, place) => place % 20 === 0).map((it) => PNG.sync.read(it).data);
    const colours = quantize(new Uint8Array(Buffer.concat(samples)), COLOURS);
    const palette = Array.from({ length: SAME + 1 }, (_, place) => colours[place] ?? [0, 0, 0]);
    const encoder = GIFEncoder();
    let before;
    for (const frame of this.frames) {
      const { width, height, data } = PNG.sync.read(frame);
      const pixels = new Uint32Array(new Uint8Array(data).buffer);
      const changes = applyPalette(new Uint8Array(pixels.buffer), colours).map((colour, place) => (before?.[place] === pixels[place] ? SAME : colour));
      const options = before ? { transparent: true, transparentIndex: SAME } : { palette };
      encoder.writeFrame(changes, width, height, { ...options, delay: FRAME_MS, dispose: 1 });
      before = pixels;
    }
    encoder.finish();
    return encoder.bytes();
  }
}
