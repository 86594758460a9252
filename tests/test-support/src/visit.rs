//! A page in a browser that stays open, and is clicked on.
//!
//! The browser gets its commands over two pipes, as from its developer tools: JSON messages, each ended by a zero byte.

use std::{
    collections::HashSet,
    fs::{File, OpenOptions},
    io::{BufRead, BufReader, Write},
    path::Path,
    process::{Child, Command, Stdio},
};

use nix::{sys::stat::Mode, unistd::mkfifo};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::browser::{arguments, browser_for};

/// Starts the browser with the pipes at the numbers where it looks for them.
const WITH_PIPES: &str = r#"exec "$@" 3<"$ORDERS" 4>"$ANSWERS""#;

/// An open page. The browser ends when it is dropped.
pub struct Visit {
    browser: Child,
    orders: File,
    answers: BufReader<File>,
    session: Option<Value>,
    last: u64,
    /// The pages that have been loaded, by what the browser calls their loading.
    loaded: HashSet<String>,
    _folder: TempDir,
}

impl Drop for Visit {
    fn drop(&mut self) {
        // It may have ended by itself, and then there is nothing to end.
        self.browser.kill().ok();
        self.browser.wait().ok();
    }
}

impl Visit {
    /// Opens `address` in a window of this size. `None`, said on stderr, without a browser.
    pub fn to(address: &str, (width, height): (u32, u32)) -> Option<Visit> {
        let program = browser_for(address)?;
        let folder = tempfile::tempdir().expect("a temporary directory");
        let pipe = |name: &str| {
            let place = folder.path().join(name);
            mkfifo(&place, Mode::S_IRWXU).expect("a pipe in a temporary directory");
            place
        };
        let (orders, answers) = (pipe("orders"), pipe("answers"));
        // For both directions, because to open one end alone waits for the other.
        let open = |place: &Path| {
            OpenOptions::new().read(true).write(true).open(place).expect("a pipe of our own")
        };
        let (to, from) = (open(&orders), open(&answers));
        let browser = Command::new("sh")
            .args(["-c", WITH_PIPES, "sh"])
            .arg(program)
            .args(arguments(folder.path()))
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
            .spawn()
            .expect("a shell");
        let mut visit = Visit {
            browser,
            orders: to,
            answers: BufReader::new(from),
            session: None,
            last: 0,
            loaded: HashSet::new(),
            _folder: folder,
        };
        let target = visit.order("Target.createTarget", json!({ "url": "about:blank" }));
        let how = json!({ "targetId": target["targetId"], "flatten": true });
        visit.session = Some(visit.order("Target.attachToTarget", how)["sessionId"].clone());
        visit.order("Page.enable", json!({}));
        visit.order("Page.setLifecycleEventsEnabled", json!({ "enabled": true }));
        visit.go(address);
        Some(visit)
    }

    /// Opens another page in its place.
    #[track_caller]
    pub fn go(&mut self, address: &str) {
        let begun = self.order("Page.navigate", json!({ "url": address }));
        assert!(begun["errorText"].is_null(), "{address}: {}", begun["errorText"]);
        let loader = begun["loaderId"].as_str().expect("another page has a loader").to_owned();
        // Of this page: the one before may still be loading, and would be asked in its place.
        while !self.loaded.contains(&loader) {
            self.hear();
        }
    }

    /// The next thing that the browser says.
    fn hear(&mut self) -> Value {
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

    /// Gives an order, and waits for what comes of it.
    fn order(&mut self, method: &str, parameters: Value) -> Value {
        self.send(method, parameters);
        self.answer(method)
    }

    /// Gives an order.
    fn send(&mut self, method: &str, parameters: Value) {
        self.last += 1;
        let mut order = json!({ "id": self.last, "method": method, "params": parameters });
        if let Some(session) = &self.session {
            order["sessionId"] = session.clone();
        }
        self.orders.write_all(format!("{order}\0").as_bytes()).expect("the browser listens");
    }

    /// What has come of the last order.
    fn answer(&mut self, method: &str) -> Value {
        let number = self.last;
        let answer = loop {
            let said = self.hear();
            if said["id"] == number {
                break said;
            }
        };
        assert!(answer["error"].is_null(), "{method}: {}", answer["error"]);
        answer["result"].clone()
    }

    /// From now on the browser says that its reader prefers this: `("color-scheme", "dark")`, `("reduced-motion", "reduce")`.
    pub fn prefers(&mut self, wishes: &[(&str, &str)]) {
        let wish = |(name, value): &(&str, &str)| json!({ "name": format!("prefers-{name}"), "value": value });
        let features: Vec<Value> = wishes.iter().map(wish).collect();
        self.order("Emulation.setEmulatedMedia", json!({ "features": features }));
    }

    /// From now on there is no network, or the processor is so many times slower.
    pub fn suffers(&mut self, is_offline: bool, slower: u32) {
        let none = json!({ "offline": is_offline, "latency": 0, "downloadThroughput": -1, "uploadThroughput": -1 });
        self.order("Network.emulateNetworkConditions", none);
        self.order("Emulation.setCPUThrottlingRate", json!({ "rate": slower }));
    }

    /// Presses a key, by the name that the page's scripts have for it: `Tab`, `Enter`, `u`.
    pub fn press(&mut self, key: &str) {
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
            self.order("Input.dispatchKeyEvent", how);
        }
    }

    /// Presses the keys of a text, one after the other.
    pub fn write(&mut self, text: &str) {
        text.chars().for_each(|key| self.press(&key.to_string()));
    }

    /// Takes hold of what is at one place of the window, and lets go of it at another one.
    pub fn drag(&mut self, from: (f64, f64), to: (f64, f64)) {
        for (kind, (x, y)) in [("mousePressed", from), ("mouseMoved", to), ("mouseReleased", to)] {
            let how = json!({ "type": kind, "x": x, "y": y, "button": "left", "buttons": 1, "clickCount": 1 });
            self.order("Input.dispatchMouseEvent", how);
        }
    }

    /// Puts fingers on these places, all at the same time, and moves each to another one, or lifts it where it is.
    pub fn touch(&mut self, fingers: &[[(f64, f64); 2]]) {
        let points = |step: usize| -> Value {
            let places = fingers.iter().map(|way| way[step]).enumerate();
            places.map(|(finger, (x, y))| json!({ "id": finger, "x": x, "y": y })).collect()
        };
        // A browser without a touch screen would make no clicks of taps.
        self.order("Emulation.setTouchEmulationEnabled", json!({ "enabled": true }));
        let steps = [("Start", points(0)), ("Move", points(1)), ("End", json!([]))];
        for (step, points) in steps {
            let how = json!({ "type": format!("touch{step}"), "touchPoints": points });
            self.send("Input.dispatchTouchEvent", how);
        }
        // On a busy machine, a tap whose steps were waited for would become a long press.
        self.answer("Input.dispatchTouchEvent");
    }

    /// Evaluates an expression in the page; of a `Promise`, what it comes to.
    #[track_caller]
    pub fn ask(&mut self, expression: &str) -> Value {
        let how = json!({ "expression": expression, "awaitPromise": true, "returnByValue": true });
        let answer = self.order("Runtime.evaluate", how);
        assert!(
            answer["exceptionDetails"].is_null(),
            "{expression}: {}",
            answer["exceptionDetails"]
        );
        answer["result"]["value"].clone()
    }

    /// Waits until this is true in the page: it is asked before each of its frames. Fails after 3,600 of them: a minute
    /// on an idle machine, and longer on a busy one.
    #[track_caller]
    pub fn wait_for(&mut self, condition: &str) {
        let frames = format!(
            "new Promise((done) => {{ let left = 3600;
             const look = () => (({condition}) ? done(true) : left-- ? requestAnimationFrame(look) : done(false)); look(); }})"
        );
        if self.ask(&frames) != true {
            let seen = self
                .ask("`${location}, ${document.readyState}:\\n${document.body.innerText.slice(0, 3000)}`");
            panic!("never true: {condition}\n{}", seen.as_str().unwrap_or_default());
        }
    }

    /// Clicks with the mouse into the middle of what a selector finds first, whatever lies there.
    #[track_caller]
    pub fn click(&mut self, selector: &str) {
        let (x, y) = self.middle_of(selector);
        for kind in ["mousePressed", "mouseReleased"] {
            let how = json!({ "type": kind, "x": x, "y": y, "button": "left", "clickCount": 1 });
            self.order("Input.dispatchMouseEvent", how);
        }
    }

    /// The same with a finger.
    #[track_caller]
    pub fn tap(&mut self, selector: &str) {
        let place = self.middle_of(selector);
        self.touch(&[[place, place]]);
    }

    #[track_caller]
    fn middle_of(&mut self, selector: &str) -> (f64, f64) {
        let place = self.ask(&format!(
            "(() => {{ const one = document.querySelector({}); if (!one) return null; one.scrollIntoView({{ block: 'nearest' }});
             const box = one.getBoundingClientRect(); return [box.x + box.width / 2, box.y + box.height / 2]; }})()",
            json!(selector)
        ));
        let [x, y] = [0, 1].map(|at| place[at].as_f64());
        x.zip(y).unwrap_or_else(|| panic!("there is no {selector}"))
    }
}
