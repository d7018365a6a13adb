//! `hello QMGR QUEUE` puts a message, then gets and prints the first message of the queue.

use mqi::constants::{MQOO_INPUT_SHARED, MQOO_OUTPUT};
use mqi::prelude::*;
use mqi::types::{QueueManagerName, QueueName};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<String> = std::env::args().collect();
    let [_, qmgr_name, queue_name] = &arguments[..] else {
        return Err("usage: hello QMGR QUEUE".into());
    };
    let qmgr = mqi::connect_default(&QueueManagerName(qmgr_name.parse()?)).warn_as_error()?;
    let name = QueueName(queue_name.parse()?);
    let options = MQOO_OUTPUT | MQOO_INPUT_SHARED;
    let queue = mqi::Object::open(&qmgr, &(name, options)).warn_as_error()?;
    queue.put_message(&(), "hello from Rust").warn_as_error()?;

    let mut buffer = [0u8; 1024];
    let body = queue.get_data(&(), &mut buffer).warn_as_error()?;
    println!("{}", str::from_utf8(body.ok_or("the queue is empty")?)?);
    Ok(())
}
