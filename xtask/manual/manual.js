// What the site adds to the pages: a link to the playground, live figures, and drawn diagrams.
"use strict";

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

if (isKorean) document.querySelector("main")?.setAttribute("lang", "ko");
linkToPlayground();
document.querySelectorAll("a").forEach(makeLive);
drawDiagrams();
