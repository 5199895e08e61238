//! `trine reload`.

use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::Reload;
use http::Method;

pub(super) async fn run(client: &Client, format: Format) -> Result<(), Failure> {
    let reload: Reload = client.call(Call::new(Method::POST, &["v1", "reload"])).await?;
    output::write(format, &reload, || rows(&reload));
    if reload.applied.is_empty() && reload.need_restart.is_empty() {
        output::message("nothing has changed");
    }
    Ok(())
}

fn rows(reload: &Reload) -> Rows {
    let mut rows = Rows::new(&["CHANGED SETTING", "STATE"]);
    for (settings, state) in
        [(&reload.applied, "in effect"), (&reload.need_restart, "needs a restart")]
    {
        for setting in settings {
            rows.push([setting.clone(), state.to_owned()]);
        }
    }
    rows
}
