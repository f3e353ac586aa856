// Live updates replace and move elements, and a browser then drops the keyboard's focus to the top of the page.

/** Gives the focus back when its element leaves: to that element if it has only moved, or else to the same link, or to what surrounded it. */
export function keepFocus() {
  let last = null;
  document.addEventListener("focusin", ({ target }) => (last = { target, region: target.closest("[tabindex='-1']") }));
  document.addEventListener("pointerdown", () => (last = null));

  const hasLeft = (record) => [...record.removedNodes].some((node) => node.contains(last.target));
  new MutationObserver((records) => {
    if (!last || document.activeElement !== document.body || !records.some(hasLeft))
      return;
    const { target, region } = last;
    const twin = [...region?.querySelectorAll("a") ?? []].find((link) => link.href === target.href);
    [target, twin, region].find((element) => element?.checkVisibility())?.focus({ preventScroll: true });
  }).observe(document.body, { childList: true, subtree: true });
}
