// This script keeps a page up to date, and switches between the dark and light themes. Every page also works without the script.
"use strict";

const root = document.documentElement;

// This runs before anything is painted. A browser may forbid storage.
try {
  if (localStorage.theme) root.dataset.theme = localStorage.theme;
} catch {}

function offerThemes(button) {
  const dark = () => (root.dataset.theme ? root.dataset.theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches);
  button.addEventListener("click", () => {
    root.dataset.theme = dark() ? "light" : "dark";
    try {
      localStorage.theme = root.dataset.theme;
    } catch {}
  });
  button.hidden = false;
}

// morph changes the children of an element to match the children of another element. Unchanged nodes stay, and keep their focus,
// selection and scroll position. Forms and the open state of details are left as the user set them.
function morph(old, next) {
  const wanted = [...next.childNodes];
  wanted.forEach((node, i) => {
    const there = old.childNodes[i];
    if (!there) return old.append(node);
    if (there.nodeName !== node.nodeName) return there.replaceWith(node);
    if (node.nodeType !== Node.ELEMENT_NODE) {
      if (there.nodeValue !== node.nodeValue) there.nodeValue = node.nodeValue;
      return;
    }
    if (node.nodeName === "FORM" || there.isEqualNode(node)) return;
    for (const name of there.getAttributeNames()) {
      if (name !== "open" && !node.hasAttribute(name)) there.removeAttribute(name);
    }
    for (const { name, value } of node.attributes) {
      if (there.getAttribute(name) !== value) there.setAttribute(name, value);
    }
    morph(there, node);
  });
  while (old.childNodes.length > wanted.length) old.lastChild.remove();
}

// `follow` subscribes to the page's updates as a stream of events (liveupdates.go), while the page is visible and not paused.
function follow(main, button, trouble) {
  // The node sends an event at least every 15 seconds.
  const silence = 25000, retry = 2000;
  let source, timer, paused = false, ended = false, known = new Date();

  function say(sentence) {
    const text = sentence && `${sentence} This page shows what was known at ${known.toISOString().slice(11, 19)}.`;
    if (trouble.textContent !== text) trouble.textContent = text;
    button.textContent = paused ? "Paused" : sentence ? "Waiting" : "Live";
    button.className = button.textContent.toLowerCase();
    button.title = paused ? "Continue the updates" : "Pause the updates";
  }

  function stop() {
    source?.close();
    clearTimeout(timer);
  }

  function lost() {
    stop();
    say(`The node ${document.body.dataset.node} does not answer. The console tries again; that of another node shows the same jobs.`);
    timer = setTimeout(start, retry);
  }

  function expect() {
    clearTimeout(timer);
    timer = setTimeout(lost, silence);
  }

  function fresh() {
    known = new Date();
    say("");
  }

  const handlers = {
    page(html) {
      const next = document.createElement("template");
      next.innerHTML = html;
      morph(main, next.content);
      fresh();
    },
    same: fresh,
    trouble: say,
    end() {
      stop();
      ended = button.hidden = true;
    },
  };

  function start() {
    stop();
    if (paused || ended || document.hidden) return;
    source = new EventSource(location.pathname + location.search);
    source.onerror = lost;
    for (const [name, handle] of Object.entries(handlers)) {
      source.addEventListener(name, (event) => {
        expect();
        handle(JSON.parse(event.data));
      });
    }
    expect();
  }

  button.addEventListener("click", () => {
    paused = !paused;
    say("");
    start();
  });
  document.addEventListener("visibilitychange", start);
  addEventListener("pagehide", stop);
  addEventListener("pageshow", (event) => event.persisted && start());
  say("");
  button.hidden = false;
  // The page has just been rendered.
  timer = setTimeout(start, retry);
}

addEventListener("DOMContentLoaded", () => {
  const byId = (id) => document.getElementById(id);
  offerThemes(byId("theme"));
  if ("live" in byId("main").dataset) follow(byId("main"), byId("live"), byId("trouble"));
});
