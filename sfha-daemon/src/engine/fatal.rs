//! Ends the daemon if its event loop panics.
//!
//! Tokio would only end that task. The process would go on feeding systemd's watchdog, so nothing would stop the services
//! that the guard does not cover, while the other nodes take them over. After an exit, `ExecStopPost=` stops them.

/// That of a panic in `main`.
const EXIT_CODE: i32 = 101;

/// Exits if it is dropped by a panic. An abort could write the secrets to a core dump.
#[derive(Debug)]
pub struct ExitOnPanic;

impl Drop for ExitOnPanic {
    fn drop(&mut self) {
        if std::thread::panicking() {
            std::process::exit(EXIT_CODE);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[tokio::test]
    async fn only_a_task_that_panics_ends_the_process() {
        const ENDING: &str = "SFHA_TEST_ENDING";
        if let Ok(ending) = std::env::var(ENDING) {
            let task = tokio::spawn(async move {
                let _exit = ExitOnPanic;
                assert_eq!(ending, "return");
            });
            return drop(task.await);
        }
        let code = |ending| {
            let mut child = Command::new(std::env::current_exe().unwrap());
            child
                .arg("only_a_task_that_panics_ends_the_process")
                .env(ENDING, ending)
                .output()
                .unwrap()
                .status
                .code()
        };
        assert_eq!(["return", "panic"].map(code), [Some(0), Some(EXIT_CODE)]);
    }
}
