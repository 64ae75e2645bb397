// What the site adds to the pages: a link to the playground, live figures, drawn diagrams, and
// searches in Korean.
"use strict";

const HANGUL = /\p{Script=Hangul}/u;
const isKorean = /\.ko(\.html)?$/.test(location.pathname);

function linkToPlayground() {
  const link = document.createElement("a");
  link.href = "../";
  link.className = "to-playground";
  link.textContent = isKorean ? "놀이터" : "Playground";
  document.querySelector(".right-buttons")?.prepend(link);
}

/**
 * A picture that links to a lesson becomes that lesson when it is clicked.
 * @param {HTMLAnchorElement} link
 */
function makeLive(link) {
  const picture = link.querySelector("img");
  if (!picture || !link.hash.startsWith("#/learn/")) return;
  const caption = document.createElement("span");
  caption.textContent = isKorean ? "▶ 여기서 실행하기" : "▶ Run it here";
  link.replaceChildren(picture, caption);
  link.className = "figure";
  link.addEventListener("click", (event) => {
    if (event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    // The playground otherwise speaks the browser's language.
    if (isKorean) localStorage.setItem("otterkeeper.language", "ko");
    const frame = document.createElement("iframe");
    frame.src = link.href.replace(/#\/learn\/([^?]*)/, "#/embed/$1/text");
    frame.title = picture.alt;
    // A picture that has not loaded has no height.
    frame.style.setProperty("--picture-height", `${picture.naturalHeight || 400}px`);
    link.replaceWith(frame);
    frame.focus();
  });
}

/** Mermaid is large, so only pages with a diagram load it. */
function drawDiagrams() {
  const blocks = document.querySelectorAll("code.language-mermaid");
  if (blocks.length === 0) return;
  for (const code of blocks) {
    const diagram = document.createElement("div");
    diagram.className = "mermaid";
    diagram.tabIndex = 0;
    diagram.textContent = code.textContent;
    code.parentElement?.replaceWith(diagram);
  }
  // It starts by itself once the page has loaded.
  const script = document.createElement("script");
  script.src = "mermaid.js";
  document.head.append(script);
}

/** @typedef {{ ref: string, doc: { title: string, body: string } }} Result */

/**
 * The Korean sections with any of these words, those with the most of them first. Korean attaches
 * particles to its nouns, so a word also counts inside a longer one.
 * @param {Record<string, Result["doc"]>} sections
 * @param {string[]} words
 */
function sectionsWith(sections, words) {
  const korean = Object.entries(sections).filter(([, doc]) => HANGUL.test(doc.body));
  const results = korean.map(([ref, doc]) => {
    const [title, body] = [doc.title, doc.body].map((text) => text.toLowerCase());
    const inTitle = words.filter((word) => title.includes(word));
    const found = words.filter((word) => title.includes(word) || body.includes(word));
    // The glossary has every term, so of two equal sections the shorter one is the more specific.
    return { ref, doc, score: 2 * found.length + inTitle.length / words.length, size: body.length };
  });
  return results.filter(({ score }) => score > 0).sort((a, b) => b.score - a.score || a.size - b.size);
}

/** mdBook's index drops Korean words, so a query in Korean scans the text that it keeps. */
function searchKorean() {
  const { elasticlunr, search } = /** @type {any} */ (window);
  const lookUp = elasticlunr.Index.prototype.search;
  /** @type {(query: string, options: object) => Result[]} */
  elasticlunr.Index.prototype.search = function (query, options) {
    if (HANGUL.test(query)) {
      return sectionsWith(this.documentStore.docs, query.toLowerCase().split(/\s+/));
    }
    // The few English words of a Korean page would outrank every other page.
    const isEnglish = (/** @type {Result} */ { ref }) => !search.doc_urls[ref].includes(".ko.html");
    return lookUp.call(this, query, options).filter(isEnglish);
  };
}

if (isKorean) document.querySelector("main")?.setAttribute("lang", "ko");
linkToPlayground();
document.querySelectorAll("a").forEach(makeLive);
drawDiagrams();
searchKorean();
