// Plays the recorded beginning of the first run while the page's module loads.
import { flights, roles } from "./first-run.js";

const SVG = "http://www.w3.org/2000/svg";
/** As slow as the page plays an election. */
const SLOWER = 32;
const CROWN = "M-13-70l-4-19 10 8 7-13 7 13 10-8-4 19q-13-3-26 0z";

const make = (name, within, attributes) => {
  const element = document.createElementNS(SVG, name);
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, value);
  within.append(element);
  return element;
};

/** Moves the messages until the page takes the drawing's place. */
export function play() {
  const layer = document.getElementById("first");
  if (matchMedia("(prefers-reduced-motion: reduce)").matches) return;
  const nodes = [...document.querySelectorAll(".node")];
  const places = nodes.map((node) => node.getAttribute("transform").match(/-?[0-9.]+/g).map(Number));
  const crowns = nodes.map((node) => make("path", node, { class: "crown gone", d: CROWN }));
  const shown = flights.map(([, , , , kind, d]) => make("path", layer, { class: `msg ${kind}`, d, visibility: "hidden" }));
  const end = Math.max(...flights.map(([, , , arrives]) => arrives));
  const began = performance.now();
  const move = (now) => {
    // The page has started, and its own stage is there.
    if (!layer.isConnected) return;
    const at = (((now - began) * 1_000) / SLOWER) % end;
    flights.forEach(([from, to, sent, arrives], number) => {
      const part = (at - sent) / (arrives - sent || 1);
      const [[ax, ay], [bx, by]] = [places[from - 1], places[to - 1]];
      const flies = 0 <= part && part <= 1;
      shown[number].setAttribute("visibility", flies ? "visible" : "hidden");
      if (flies) shown[number].setAttribute("transform", `translate(${ax + (bx - ax) * part} ${ay + (by - ay) * part})`);
    });
    for (const [since, node, leads, term] of roles) {
      if (since <= at) {
        crowns[node - 1].setAttribute("class", leads ? "crown" : "crown gone");
        nodes[node - 1].setAttribute("class", `node t${term}`);
      }
    }
    requestAnimationFrame(move);
  };
  requestAnimationFrame(move);
}
