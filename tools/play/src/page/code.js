// Watches for rebuilds of the user's code, and runs the current schedule again after each one.
// `edition` is the sequence number of the latest build status.
let edition = 0;

// Polls the server for build results until `lab play` exits.
async function pollForRebuilds() {
  for (;;) {
    let news;
    try {
      news = await (await fetch(`code?${edition}`)).json();
    } catch {
      return showBuildStatus("`lab play` has exited, so no further runs are possible.", "");
    }
    edition = news.number;
    if (news.is_building) showBuildStatus(`${news.saved} was saved: building …`, "");
    else if (news.errors) showBuildStatus(`${news.saved} was saved, but does not build. This page still shows the previous code.`, news.errors);
    else {
      showBuildStatus("", "");
      await editScheduleAndRun(`${news.saved} saved`, () => {});
    }
  }
}

// Shows the build status and the compiler's errors. Empty strings clear them.
function showBuildStatus(words, errors) {
  element("code").textContent = words;
  element("compiler").textContent = errors;
  element("compiler").hidden = !errors;
}
