// Keeps the page up to date: it asks for the same page again, and changes what differs. It works without, too: then one reloads.
"use strict"

const main = document.getElementById("main")
const live = document.getElementById("live")
const clock = new Intl.DateTimeFormat(undefined, {dateStyle: "medium", timeStyle: "medium"})
const short = new Intl.DateTimeFormat(undefined, {timeStyle: "medium"})

// localise writes times in the viewer's zone; those of today without the date. An age keeps its text, and has the time as its tooltip.
function localise(root) {
  const today = new Date().toDateString()
  for (const t of root.querySelectorAll("time")) {
    const at = new Date(t.dateTime)
    if (t.className === "age") {
      t.title = clock.format(at)
      continue
    }
    t.title = t.textContent
    t.textContent = (at.toDateString() === today ? short : clock).format(at)
  }
}

// viewers are the attributes that the viewer has set, not the server.
const viewers = new Set(["data-shown", "open"])

// update makes the children of a node those of another one, and touches only what differs: focus, scrolling and selection stay.
// An element with an id is moved, not rewritten.
function update(old, now) {
  const byID = new Map()
  for (const n of old.children) if (n.id) byID.set(n.id, n)
  let at = old.firstChild
  for (const next of [...now.childNodes]) {
    const same = next.id ? byID.get(next.id) : at && !at.id && at.nodeName === next.nodeName ? at : null
    if (!same) {
      old.insertBefore(next, at)
      continue
    }
    while (at && at !== same && !at.id) { // what has gone above it; moving an element would take its focus
      const gone = at
      at = at.nextSibling
      gone.remove()
    }
    if (same === at) at = at.nextSibling
    else old.insertBefore(same, at)
    if (same.nodeType !== Node.ELEMENT_NODE) {
      if (same.data !== next.data) same.data = next.data
      continue
    }
    for (const a of next.attributes) if (same.getAttribute(a.name) !== a.value) same.setAttribute(a.name, a.value)
    for (const a of [...same.attributes]) if (!next.hasAttribute(a.name) && !viewers.has(a.name)) same.removeAttribute(a.name)
    update(same, next)
  }
  while (at) {
    const next = at.nextSibling
    at.remove()
    at = next
  }
}

// refresh runs again after a pause that is three times as long as its work and the drawing, so that a large page takes a quarter of a
// processor at most.
const pause = 500
let failed = 0
async function refresh() {
  let wait = pause
  try {
    const answer = await fetch(location.href, {signal: AbortSignal.timeout(10000)})
    const text = await answer.text()
    const began = performance.now()
    const page = new DOMParser().parseFromString(text, "text/html").getElementById("main")
    if (!page || answer.status >= 500) throw new Error(page ? page.querySelector("p").textContent : answer.statusText)
    localise(page)
    update(main, page)
    show("live", "")
    failed = 0
    await new Promise(drawn => requestAnimationFrame(() => setTimeout(drawn)))
    wait = Math.max(pause, 3 * (performance.now() - began))
  } catch (e) {
    failed = failed || Date.now()
    show("no answer since " + short.format(failed), e.message)
    wait = 2 * pause
  }
  setTimeout(seen, wait)
}

function show(text, why) {
  if (live.textContent !== text) live.textContent = text
  live.title = why
  live.className = why ? "lost" : ""
}

// seen refreshes a page that is visible; a hidden one waits until somebody looks at it.
function seen() {
  if (document.hidden) document.addEventListener("visibilitychange", seen, {once: true})
  else refresh()
}

// point shows on the graph which operators an incident or a recovery was of, and over which edges it asked.
function point(event) {
  const row = event.type === "pointerout" || event.type === "focusout" ? null : event.target.closest("[data-edges]")
  const edges = row ? row.dataset.edges.split(" ") : []
  for (const e of main.querySelectorAll("[data-edge], [data-node]")) {
    const shown = row && (edges.includes(e.dataset.edge) || row.dataset.nodes.split(" ").includes(e.dataset.node))
    if (shown) e.dataset.shown = ""
    else delete e.dataset.shown
  }
}
for (const type of ["pointerover", "pointerout", "focusin", "focusout"]) main.addEventListener(type, point)

localise(main)
if (!("still" in main.dataset)) setTimeout(seen, pause)
