//! Controls a page in a running browser.
//!
//! It uses the Chrome DevTools Protocol over two pipes. Each message is JSON, followed by a zero
//! byte.

use std::{
    collections::HashSet,
    fs::{File, OpenOptions},
    io::{BufRead, BufReader, Write},
    os::unix::process::CommandExt,
    path::Path,
    process::{Child, Command, Stdio},
};

use nix::{sys::stat::Mode, unistd::mkfifo};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::browser::{find_browser_or_note_skip, headless_arguments, kill_browser};

/// A shell command that starts the browser with the two DevTools pipes on file descriptors 3 and 4,
/// where the browser expects them.
const START_WITH_PIPES_SCRIPT: &str = r#"exec "$@" 3<"$ORDERS" 4>"$ANSWERS""#;

/// An open page. Dropping it kills the browser.
pub struct BrowserPage {
    browser: Child,
    orders: File,
    answers: BufReader<File>,
    session: Option<Value>,
    last: u64,
    /// The loader IDs of the pages that have finished loading.
    loaded: HashSet<String>,
    _folder: TempDir,
}

impl Drop for BrowserPage {
    fn drop(&mut self) {
        kill_browser(&self.browser);
        self.browser.wait().ok();
    }
}

impl BrowserPage {
    /// Opens `address` in a window of this size. If there is no browser, prints a note and returns
    /// `None`.
    pub fn open(address: &str, (width, height): (u32, u32)) -> Option<BrowserPage> {
        let program = find_browser_or_note_skip(address)?;
        let folder = tempfile::tempdir().expect("a temporary directory");
        let pipe = |name: &str| {
            let place = folder.path().join(name);
            mkfifo(&place, Mode::S_IRWXU).expect("a pipe in a temporary directory");
            place
        };
        let (orders, answers) = (pipe("orders"), pipe("answers"));
        // Open each named pipe for both reading and writing, because opening only one end blocks
        // until the other end is opened.
        let open = |place: &Path| {
            OpenOptions::new().read(true).write(true).open(place).expect("a pipe of our own")
        };
        let (to, from) = (open(&orders), open(&answers));
        let browser = Command::new("sh")
            .args(["-c", START_WITH_PIPES_SCRIPT, "sh"])
            .arg(program)
            .args(headless_arguments(folder.path()))
            .args([
                "--remote-debugging-pipe",
                &format!("--window-size={width},{height}"),
                "about:blank",
            ])
            .env("ORDERS", &orders)
            .env("ANSWERS", &answers)
            .env("TMPDIR", folder.path())
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            // `kill_browser` needs this group. Ctrl-C does not reach it, but the browser exits when
            // the test's end of the pipes is closed.
            .process_group(0)
            .spawn()
            .expect("a shell");
        let mut visit = BrowserPage {
            browser,
            orders: to,
            answers: BufReader::new(from),
            session: None,
            last: 0,
            loaded: HashSet::new(),
            _folder: folder,
        };
        let target = visit.call_devtools("Target.createTarget", json!({ "url": "about:blank" }));
        let how = json!({ "targetId": target["targetId"], "flatten": true });
        visit.session =
            Some(visit.call_devtools("Target.attachToTarget", how)["sessionId"].clone());
        visit.call_devtools("Page.enable", json!({}));
        visit.call_devtools("Page.setLifecycleEventsEnabled", json!({ "enabled": true }));
        visit.navigate_to(address);
        Some(visit)
    }

    /// Navigates to another page.
    #[track_caller]
    pub fn navigate_to(&mut self, address: &str) {
        let begun = self.call_devtools("Page.navigate", json!({ "url": address }));
        assert!(begun["errorText"].is_null(), "{address}: {}", begun["errorText"]);
        let loader = begun["loaderId"].as_str().expect("another page has a loader").to_owned();
        // Wait for this particular page, because the previous one may still be loading.
        while !self.loaded.contains(&loader) {
            self.receive();
        }
    }

    /// Returns the browser's next message.
    fn receive(&mut self) -> Value {
        let mut said = Vec::new();
        self.answers.read_until(0, &mut said).expect("the browser speaks");
        said.pop();
        let said: Value = serde_json::from_slice(&said).expect("it speaks JSON");
        let event = &said["params"];
        if event["name"] == "load" {
            self.loaded.extend(event["loaderId"].as_str().map(str::to_owned));
        }
        said
    }

    /// Sends a command and waits for its result.
    fn call_devtools(&mut self, method: &str, parameters: Value) -> Value {
        self.send_devtools_command(method, parameters);
        self.wait_for_result(method)
    }

    /// Sends a DevTools command to the browser, without waiting for its result.
    fn send_devtools_command(&mut self, method: &str, parameters: Value) {
        self.last += 1;
        let mut call = json!({ "id": self.last, "method": method, "params": parameters });
        if let Some(session) = &self.session {
            call["sessionId"] = session.clone();
        }
        self.orders.write_all(format!("{call}\0").as_bytes()).expect("the browser listens");
    }

    /// Waits for the result of the last command.
    fn wait_for_result(&mut self, method: &str) -> Value {
        let number = self.last;
        let answer = loop {
            let said = self.receive();
            if said["id"] == number {
                break said;
            }
        };
        assert!(answer["error"].is_null(), "{method}: {}", answer["error"]);
        answer["result"].clone()
    }

    /// Emulates user preferences, such as `("color-scheme", "dark")` or `("reduced-motion",
    /// "reduce")`.
    pub fn emulate_preferences(&mut self, preferences: &[(&str, &str)]) {
        let wish = |(name, value): &(&str, &str)| json!({ "name": format!("prefers-{name}"), "value": value });
        let features: Vec<Value> = preferences.iter().map(wish).collect();
        self.call_devtools("Emulation.setEmulatedMedia", json!({ "features": features }));
    }

    /// Emulates a CPU that is `slower` times slower, and a missing network if `is_offline` is true.
    pub fn emulate_network_and_cpu(&mut self, is_offline: bool, slower: u32) {
        let none = json!({ "offline": is_offline, "latency": 0, "downloadThroughput": -1, "uploadThroughput": -1 });
        self.call_devtools("Network.emulateNetworkConditions", none);
        self.call_devtools("Emulation.setCPUThrottlingRate", json!({ "rate": slower }));
    }

    /// Presses a key, given by its JavaScript name, such as `Tab`, `Enter` or `u`.
    pub fn press_key(&mut self, key: &str) {
        let text = match key {
            "Enter" => "\r",
            _ if key.chars().count() == 1 => key,
            _ => "",
        };
        let code = match key {
            "Tab" => 9,
            "Enter" => 13,
            _ => 0,
        };
        for kind in ["keyDown", "keyUp"] {
            let text = if kind == "keyDown" { text } else { "" };
            let how =
                json!({ "type": kind, "key": key, "text": text, "windowsVirtualKeyCode": code });
            self.call_devtools("Input.dispatchKeyEvent", how);
        }
    }

    /// Types a text.
    pub fn type_text(&mut self, text: &str) {
        text.chars().for_each(|key| self.press_key(&key.to_string()));
    }

    /// Drags the mouse from one position in the window to another.
    pub fn drag(&mut self, from: (f64, f64), to: (f64, f64)) {
        for (kind, (x, y)) in [("mousePressed", from), ("mouseMoved", to), ("mouseReleased", to)] {
            let how = json!({ "type": kind, "x": x, "y": y, "button": "left", "buttons": 1, "clickCount": 1 });
            self.call_devtools("Input.dispatchMouseEvent", how);
        }
    }

    /// Touches the screen with several fingers at once. Each moves from its first position to its
    /// second, and is then lifted.
    pub fn touch(&mut self, fingers: &[[(f64, f64); 2]]) {
        let points = |step: usize| -> Value {
            let places = fingers.iter().map(|way| way[step]).enumerate();
            places.map(|(finger, (x, y))| json!({ "id": finger, "x": x, "y": y })).collect()
        };
        // Without touch emulation, the browser would not turn taps into clicks.
        self.call_devtools("Emulation.setTouchEmulationEnabled", json!({ "enabled": true }));
        let steps = [("Start", points(0)), ("Move", points(1)), ("End", json!([]))];
        for (step, points) in steps {
            let how = json!({ "type": format!("touch{step}"), "touchPoints": points });
            self.send_devtools_command("Input.dispatchTouchEvent", how);
        }
        // Do not wait between the steps of a tap, or a busy machine would turn it into a long
        // press.
        self.wait_for_result("Input.dispatchTouchEvent");
    }

    /// Evaluates a JavaScript expression on the page. A `Promise` is awaited.
    #[track_caller]
    pub fn evaluate(&mut self, expression: &str) -> Value {
        let how = json!({ "expression": expression, "awaitPromise": true, "returnByValue": true });
        let answer = self.call_devtools("Runtime.evaluate", how);
        assert!(
            answer["exceptionDetails"].is_null(),
            "{expression}: {}",
            answer["exceptionDetails"]
        );
        answer["result"]["value"].clone()
    }

    /// Waits until a JavaScript condition is true, checking it before each frame. Fails after 3,600
    /// frames, which take a minute on an idle machine and longer on a busy one.
    #[track_caller]
    pub fn wait_for(&mut self, condition: &str) {
        let frames = format!(
            "new Promise((done) => {{ let left = 3600;
             const look = () => (({condition}) ? done(true) : left-- ? requestAnimationFrame(look) : done(false)); look(); }})"
        );
        if self.evaluate(&frames) != true {
            let seen = self
                .evaluate("`${location}, ${document.readyState}:\\n${document.body.innerText.slice(0, 3000)}`");
            panic!(
                "this condition never became true on the page: {condition}\n{}",
                seen.as_str().unwrap_or_default()
            );
        }
    }

    /// Clicks the centre of the first element that matches `selector`, even if another element
    /// covers it.
    #[track_caller]
    pub fn click(&mut self, selector: &str) {
        self.click_with(selector, 1, |_| {});
    }

    /// Like [`BrowserPage::click`], but clicks `count` times in quick succession, and calls
    /// `while_pressed` before each release of the button.
    #[track_caller]
    pub fn click_with(&mut self, selector: &str, count: u32, while_pressed: impl Fn(&mut Self)) {
        let (x, y) = self.centre_of_element(selector);
        for click in 1..=count {
            let how = |kind| json!({ "type": kind, "x": x, "y": y, "button": "left", "clickCount": click });
            self.call_devtools("Input.dispatchMouseEvent", how("mousePressed"));
            while_pressed(self);
            self.call_devtools("Input.dispatchMouseEvent", how("mouseReleased"));
        }
    }

    /// Like [`BrowserPage::click`], with a finger.
    #[track_caller]
    pub fn tap(&mut self, selector: &str) {
        let place = self.centre_of_element(selector);
        self.touch(&[[place, place]]);
    }

    /// Scrolls the first element that matches `selector` into view, and returns the coordinates of
    /// its centre.
    #[track_caller]
    fn centre_of_element(&mut self, selector: &str) -> (f64, f64) {
        let place = self.evaluate(&format!(
            "(() => {{ const one = document.querySelector({}); if (!one) return null; one.scrollIntoView({{ block: 'nearest' }});
             const box = one.getBoundingClientRect(); return [box.x + box.width / 2, box.y + box.height / 2]; }})()",
            json!(selector)
        ));
        let [x, y] = [0, 1].map(|at| place[at].as_f64());
        x.zip(y).unwrap_or_else(|| panic!("no element on the page matches {selector}"))
    }
}
