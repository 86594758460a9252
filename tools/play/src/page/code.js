// Watches for rebuilds of the user's code, and runs the current schedule again after each one.
// `buildNumber` is the sequence number of the latest build status, and changes with every save.
let buildNumber = 0;

// Polls the server for build results until `lab play` exits. It does not wait for the runs, because
// the user may be fixing an endless loop.
async function pollForRebuilds() {
  for (let seen = 0; ;) {
    let news;
    try {
      news = await (await fetch(`code?${seen}`)).json();
    } catch {
      return showBuildStatus("`lab play` has exited, so no further runs are possible.", "");
    }
    // After a reload, the first status may be one that the page has already acted on.
    const isBuilt = !news.is_building && !news.errors, isKnown = news.number === buildNumber && isBuilt;
    seen = news.number;
    if (isKnown) continue;
    await clickOver;
    buildNumber = news.number;
    forgetSearch();
    showTriedSchedules();
    if (news.is_building) showBuildStatus("The code has changed: building …", "");
    else if (news.errors) showBuildStatus("The code does not build. Runs still use the previous code.", news.errors);
    else showBuildStatus("", "");
    isCodeBuilt = isBuilt;
    if (isBuilt) rerunWithNewCode();
  }
}
// Whether the server's program was built from the files as they are now.
let isCodeBuilt = true;

function rerunWithNewCode() {
  runInProgress?.abort();
  editScheduleAndRun("", () => {});
}

// Shows the build status and the compiler's errors. Empty strings clear them.
function showBuildStatus(words, errors) {
  element("code").textContent = words;
  element("compiler").textContent = errors;
  element("compiler").hidden = !errors;
}
