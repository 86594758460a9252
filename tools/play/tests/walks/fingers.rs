//! Everything that works with a mouse also works on a touch screen.

use test_support::{PlayPage, PlayServer};

use crate::drag_arrow_end;

/// Crashes the leader, zooms, scrolls and delays a message, using only touch.
#[test]
fn the_page_works_with_touch_alone() {
    let served = PlayServer::new(&["2A"]);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    stage.disable_autoplay();
    stage.visit.tap(".server.leader");
    stage.visit.wait_for("!acts.hidden");
    stage.visit.tap("#acts button");
    stage.visit.wait_for(
        "triedSchedules.length === 2 && lastItem(runRequest.lines).text.endsWith(': crash')",
    );
    stage.visit.tap("#undo");
    stage.visit.wait_for("current === 0");

    let place = stage.visit.evaluate("(() => { const box = canvas.getBoundingClientRect(); return [x(view.cursor) + box.x, box.y + 60]; })()");
    let [x, y] = [0, 1].map(|at| place[at].as_f64().expect("a number"));
    let scale =
        |stage: &mut PlayPage| stage.visit.evaluate("view.scale").as_f64().expect("a number");
    let far = scale(&mut stage);
    // Zoom in until an arrow is long enough to be dragged.
    for _ in 0..4 {
        stage.visit.touch(&[[(x - 15.0, y), (x - 60.0, y)], [(x + 15.0, y), (x + 60.0, y)]]);
    }
    let near = scale(&mut stage);
    assert!(
        (near / far / 256.0 - 1.0).abs() < 0.01,
        "zooming 4x four times must multiply the scale by 256, but it went from {far} to {near}"
    );

    let left = stage.visit.evaluate("view.left").as_f64().expect("a number");
    // Touch a point that is not the end of an arrow.
    stage.visit.touch(&[[(x, y - 50.0), (x - 50.0, y - 50.0)]]);
    let moved = stage.visit.evaluate("view.left").as_f64().expect("a number") - left;
    assert!(
        (moved * near - 50.0).abs() < 1.0,
        "the diagram must scroll 50 pixels with the finger, but scrolled {}",
        moved * near
    );
    drag_arrow_end(&mut stage, |visit, from, to| visit.touch(&[[from, to]]));
    stage.assert_no_errors();
}
