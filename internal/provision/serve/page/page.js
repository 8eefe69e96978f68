// Replaces the parts of the page that have changed, unless they have text that somebody is about to copy.
async function refresh() {
  try {
    const answer = await fetch('/');
    const next = new DOMParser().parseFromString(await answer.text(), 'text/html');
    const main = document.querySelector('main'), parts = [...next.querySelector('main').children];
    parts.forEach((part, i) => {
      const old = main.children[i];
      if (!old) main.append(part);
      else if (!old.isEqualNode(part) && (getSelection().isCollapsed || !getSelection().containsNode(old, true))) old.replaceWith(part);
    });
    while (main.children.length > parts.length) main.lastElementChild.remove();
    document.title = next.title;
    document.getElementById('ended').hidden = true;
  } catch {
    document.getElementById('ended').hidden = false;
  }
  setTimeout(refresh, 1000);
}
setTimeout(refresh, 1000);
