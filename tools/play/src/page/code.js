// The code is being edited: at every save it is built, and the same schedule runs with the new one.
let edition = 0;

async function followCode() {
  for (;;) {
    let news;
    try {
      news = await (await fetch(`code?${edition}`)).json();
    } catch {
      return say("`lab play` has ended: this is the last run.", "");
    }
    edition = news.number;
    if (news.is_building) say(`${news.saved} was saved: building …`, "");
    else if (news.errors) say(`${news.saved} was saved, and does not build. The stage shows the code before it.`, news.errors);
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
