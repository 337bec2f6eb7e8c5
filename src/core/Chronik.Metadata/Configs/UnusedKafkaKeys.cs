namespace Chronik.Metadata;

/// <summary>The keys of a Kafka broker that mean nothing here. Each is listed, so that a misspelt key is still noticed.</summary>
internal static class UnusedKafkaKeys
{
    private const string OfKafka4 = """
        add.partitions.to.txn.retry.backoff.max.ms add.partitions.to.txn.retry.backoff.ms alter.log.dirs.replication.quota.window.num
        alter.log.dirs.replication.quota.window.size.seconds auto.leader.rebalance.enable background.threads broker.heartbeat.interval.ms
        broker.session.timeout.ms compression.gzip.level compression.lz4.level compression.zstd.level config.providers
        connection.failed.authentication.delay.ms controlled.shutdown.enable controller.listener.names
        controller.performance.always.log.threshold.ms controller.performance.sample.period.ms controller.quorum.append.linger.ms
        controller.quorum.auto.join.enable controller.quorum.bootstrap.servers controller.quorum.election.backoff.max.ms
        controller.quorum.election.timeout.ms controller.quorum.fetch.max.bytes controller.quorum.fetch.snapshot.max.bytes
        controller.quorum.fetch.timeout.ms controller.quorum.request.timeout.ms controller.quorum.retry.backoff.ms controller.quorum.voters
        controller.quota.window.num controller.quota.window.size.seconds controller.socket.timeout.ms cordoned.log.dirs
        delegation.token.expiry.check.interval.ms delete.records.purgatory.purge.interval.requests early.start.listeners
        fetch.purgatory.purge.interval.requests follower.fetch.last.tiered.offset.enable group.consumer.assignors group.consumer.max.size
        group.consumer.regex.refresh.interval.ms group.coordinator.append.linger.ms group.coordinator.background.threads
        group.coordinator.cached.buffer.max.bytes group.coordinator.rebalance.protocols group.coordinator.threads group.share.assignors
        group.share.initialize.retry.interval.ms group.share.max.share.sessions group.share.max.size group.share.persister.class.name
        group.streams.max.size initial.broker.registration.timeout.ms internal.metadata.delete.delay.millis
        internal.metadata.log.segment.bytes internal.metadata.max.batch.size.in.bytes kafka.metrics.polling.interval.secs
        kafka.metrics.reporters leader.imbalance.check.interval.seconds log.cleaner.backoff.ms log.cleaner.dedupe.buffer.size
        log.cleaner.enable log.cleaner.io.buffer.load.factor log.cleaner.io.buffer.size log.cleaner.io.max.bytes.per.second
        log.cleaner.threads log.dir.failure.timeout.ms log.flush.interval.messages log.flush.interval.ms
        log.flush.offset.checkpoint.interval.ms log.flush.scheduler.interval.ms log.flush.start.offset.checkpoint.interval.ms
        log.index.interval.bytes log.index.size.max.bytes log.initial.task.delay.ms log.preallocate log.roll.jitter.hours log.roll.jitter.ms
        log.segment.delete.delay.ms max.connection.creation.rate max.request.partition.size.limit metadata.log.dir
        metadata.log.max.record.bytes.between.snapshots metadata.log.max.snapshot.interval.ms metadata.log.segment.bytes
        metadata.log.segment.ms metadata.max.idle.interval.ms metadata.max.retention.bytes metadata.max.retention.ms metric.reporters
        metrics.num.samples metrics.recording.level metrics.sample.window.ms num.io.threads num.network.threads
        num.recovery.threads.per.data.dir num.replica.alter.log.dirs.threads num.replica.fetchers offsets.commit.timeout.ms
        offsets.load.buffer.size offsets.retention.check.interval.ms offsets.topic.compression.codec offsets.topic.segment.bytes
        process.roles producer.id.expiration.check.interval.ms producer.purgatory.purge.interval.requests queued.max.request.bytes
        queued.max.requests quota.window.num quota.window.size.seconds remote.fetch.max.wait.ms remote.list.offsets.request.timeout.ms
        remote.log.index.file.cache.total.size.bytes remote.log.index.file.cache.ttl.ms remote.log.manager.copier.thread.pool.size
        remote.log.manager.copy.max.bytes.per.second remote.log.manager.copy.quota.window.num
        remote.log.manager.copy.quota.window.size.seconds remote.log.manager.expiration.thread.pool.size
        remote.log.manager.fetch.max.bytes.per.second remote.log.manager.fetch.quota.window.num
        remote.log.manager.fetch.quota.window.size.seconds remote.log.manager.follower.thread.pool.size remote.log.manager.task.interval.ms
        remote.log.manager.task.retry.backoff.max.ms remote.log.manager.task.retry.backoff.ms remote.log.manager.task.retry.jitter
        remote.log.manager.thread.pool.size remote.log.metadata.custom.metadata.max.bytes remote.log.metadata.manager.class.name
        remote.log.metadata.manager.class.path remote.log.metadata.manager.impl.prefix remote.log.metadata.manager.listener.name
        remote.log.reader.max.pending.tasks remote.log.reader.threads remote.log.storage.manager.class.name
        remote.log.storage.manager.class.path remote.log.storage.manager.impl.prefix remote.log.storage.system.enable
        replica.fetch.backoff.ms replica.fetch.max.bytes replica.fetch.min.bytes replica.fetch.response.max.bytes replica.fetch.wait.max.ms
        replica.high.watermark.checkpoint.interval.ms replica.selector.class replica.socket.receive.buffer.bytes replica.socket.timeout.ms
        replication.quota.window.num replication.quota.window.size.seconds request.timeout.ms sasl.client.callback.handler.class
        sasl.kerberos.kinit.cmd sasl.kerberos.min.time.before.relogin sasl.kerberos.principal.to.local.rules sasl.kerberos.service.name
        sasl.kerberos.ticket.renew.jitter sasl.kerberos.ticket.renew.window.factor sasl.login.callback.handler.class sasl.login.class
        sasl.login.connect.timeout.ms sasl.login.read.timeout.ms sasl.login.refresh.buffer.seconds sasl.login.refresh.min.period.seconds
        sasl.login.refresh.window.factor sasl.login.refresh.window.jitter sasl.login.retry.backoff.max.ms sasl.login.retry.backoff.ms
        sasl.mechanism.controller.protocol sasl.oauthbearer.assertion.algorithm sasl.oauthbearer.assertion.claim.aud
        sasl.oauthbearer.assertion.claim.exp.seconds sasl.oauthbearer.assertion.claim.iss sasl.oauthbearer.assertion.claim.jti.include
        sasl.oauthbearer.assertion.claim.nbf.seconds sasl.oauthbearer.assertion.claim.sub sasl.oauthbearer.assertion.file
        sasl.oauthbearer.assertion.private.key.file sasl.oauthbearer.assertion.private.key.passphrase
        sasl.oauthbearer.assertion.template.file sasl.oauthbearer.client.credentials.client.id
        sasl.oauthbearer.client.credentials.client.secret sasl.oauthbearer.jwt.retriever.class sasl.oauthbearer.scope
        sasl.oauthbearer.scope.claim.name sasl.oauthbearer.token.endpoint.url sasl.server.max.receive.size server.max.startup.time.ms
        share.coordinator.append.linger.ms share.coordinator.cached.buffer.max.bytes share.coordinator.cold.partition.snapshot.interval.ms
        share.coordinator.load.buffer.size share.coordinator.snapshot.update.records.per.snapshot
        share.coordinator.state.topic.compression.codec share.coordinator.state.topic.min.isr share.coordinator.state.topic.num.partitions
        share.coordinator.state.topic.prune.interval.ms share.coordinator.state.topic.replication.factor
        share.coordinator.state.topic.segment.bytes share.coordinator.threads share.coordinator.write.timeout.ms
        share.fetch.purgatory.purge.interval.requests socket.connection.setup.timeout.max.ms socket.connection.setup.timeout.ms
        socket.listen.backlog.size socket.receive.buffer.bytes socket.send.buffer.bytes ssl.allow.dn.changes ssl.allow.san.changes
        ssl.endpoint.identification.algorithm ssl.protocol ssl.secure.random.implementation telemetry.max.bytes
        transaction.abort.timed.out.transaction.cleanup.interval.ms transaction.partition.verification.enable
        transaction.remove.expired.transaction.cleanup.interval.ms transaction.state.log.load.buffer.size transaction.state.log.min.isr
        transaction.state.log.segment.bytes transaction.two.phase.commit.enable unclean.leader.election.enable
        unclean.leader.election.interval.ms unstable.api.versions.enable unstable.feature.versions.enable
        """;

    private const string SinceKafka44 = """
        group.consumer.assignor.offload.enable group.share.assignor.offload.enable group.streams.acceptable.recovery.lag
        group.streams.assignor.offload.enable group.streams.assignors group.streams.max.warmup.replicas
        group.streams.min.task.offset.interval.ms group.streams.num.warmup.replicas group.streams.rack.aware.assignment.tags
        group.streams.task.offset.interval.ms group.streams.topology.description.plugin.class log.remote.copy.lag.bytes
        log.remote.copy.lag.ms sasl.oauthbearer.allow.unverified.audience sasl.oauthbearer.allow.unverified.issuer
        """;

    private const string OfEarlierVersions = """
        advertised.host.name advertised.port auto.include.jmx.reporter broker.id.generation.enable cluster.id control.plane.listener.name
        controlled.shutdown.max.retries controlled.shutdown.retry.backoff.ms controller.message.queue.size eligible.leader.replicas.enable
        group.coordinator.new.enable group.share.enable group.share.max.groups host.name inter.broker.protocol.version
        leader.imbalance.per.broker.percentage log.message.downconversion.enable log.message.format.version
        log.message.timestamp.difference.max.ms offsets.commit.required.acks password.encoder.cipher.algorithm password.encoder.iterations
        password.encoder.key.length password.encoder.keyfactory.algorithm password.encoder.old.secret password.encoder.secret port
        quota.consumer.default quota.producer.default replica.lag.max.messages reserved.broker.max.id
        """;

    /// <summary>Prefixes of the keys of ZooKeeper, plugins and vendors, for which there is no complete list.</summary>
    private static readonly string[] Beginnings = ["zookeeper.", "config.providers.", "rsm.config.", "rlmm.config.", "confluent."];

    public static IReadOnlySet<string> Names { get; } = $"{OfKafka4} {SinceKafka44} {OfEarlierVersions}"
        .Split([' ', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries).ToHashSet(StringComparer.Ordinal);

    public static bool Has(string name) =>
        Names.Contains(name) || Beginnings.Any(beginning => name.StartsWith(beginning, StringComparison.Ordinal));
}
