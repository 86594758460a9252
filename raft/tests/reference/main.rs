//! Tests of the given code, and of the choices that our solution makes beyond the tasks. They are
//! one program, because each program takes time to link. `../milestones` tests the tasks.

mod codec;
mod core_simulation;
mod figure2;
mod log;
mod lone_server;
mod node;
