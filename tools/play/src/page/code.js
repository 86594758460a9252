// Follows the code. Whenever a saved file has been built, the same schedule runs again.
let edition = 0;

async function followCode() {
  for (;;) {
    let news;
    try {
      news = await (await fetch(`code?${edition}`)).json();
    } catch {
      return say("`lab play` has exited, so no further runs are possible.", "");
    }
    edition = news.number;
    if (news.is_building) say(`${news.saved} was saved: building …`, "");
    else if (news.errors) say(`${news.saved} was saved, but does not build. The stage still shows the previous code.`, news.errors);
    else {
      say("", "");
      await change(`${news.saved} saved`, () => {});
    }
  }
}

function say(words, errors) {
  element("code").textContent = words;
  element("compiler").textContent = errors;
  element("compiler").hidden = !errors;
}
