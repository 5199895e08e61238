use super::setup::{config, group, instance, naming, running, settings, subscribe, until};

/// All servers stop for a while. The application still resolves services from its cache, and
/// reconnects by itself.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sdk_recovers_after_outage_of_all_servers() {
    let data = tempfile::tempdir().expect("a directory");
    let mut at = settings(Some(data.path().to_owned()));
    let port = testkit::reserve_ports(&[0, 1000]);
    at.listen.api = Some(([127, 0, 0, 1], port).into());
    at.listen.grpc = Some(([127, 0, 0, 1], port + 1000).into());
    let first = running(at.clone()).await;
    let (provider, consumer) = (naming(&first).await, naming(&first).await);
    let writer = config(&first).await;
    let mut pushes = subscribe(&consumer, "steady").await;
    provider
        .register_instance("steady".to_owned(), Some(group()), instance(80))
        .await
        .expect("registered");
    until(&mut pushes, &["10.0.0.1:80"]).await;
    writer
        .publish_config("kept".to_owned(), group(), "v1".to_owned(), None)
        .await
        .expect("published");
    first.stop().await;

    let resolved = consumer
        .get_all_instances("steady".to_owned(), Some(group()), Vec::new(), true)
        .await
        .expect("resolves from its cache");
    assert_eq!(resolved.len(), 1);

    let second = running(at).await;
    let late = naming(&second).await;
    late.register_instance("steady".to_owned(), Some(group()), instance(81))
        .await
        .expect("registered");
    // The SDK has restored the first instance and the subscription by itself.
    until(&mut pushes, &["10.0.0.1:80", "10.0.0.1:81"]).await;
    let kept = config(&second).await.get_config("kept".to_owned(), group()).await.expect("kept");
    assert_eq!(kept.content(), "v1");
    second.stop().await;
}
