using Chronik.Model;
using static Chronik.Metadata.BrokerConfigs;
using static Chronik.Metadata.ConfigValues;

namespace Chronik.Metadata;

/// <summary>
/// The table of a broker's configs: the defaults of topics, which can change while the broker runs, and the broker's own configs, which
/// cannot.
/// </summary>
/// <remarks>
/// The arguments of <c>ReadOnlyKey</c> are the name, the type, the default, the check of a value (null for none) and the description.
/// </remarks>
internal static class BrokerConfigTable
{
    // The same rules as those of StandardAuthorizer, in earlier versions of Kafka.
    private const string ZooKeeperAuthorizer = "kafka.security.authorizer.AclAuthorizer";
    private const string FirstAuthorizer = "kafka.security.auth.SimpleAclAuthorizer";

    public static readonly ConfigKey[] Keys = [.. DefaultsOfTopics().Concat(CoarserUnits.Keys).Concat(GroupConfigTable.BrokerKeys).Concat([
        ReadOnlyKey("advertised.listeners", ConfigType.String, "", null,
            "Where clients are told to connect; empty: where the broker listens."),
        ReadOnlyKey(
            "allow.everyone.if.no.acl.found", ConfigType.Boolean, "false", null,
            "Whether every client may use resources that no ACL covers."),
        ReadOnlyKey(
            "authorizer.class.name", ConfigType.String, "", OneOf("", StandardAuthorizer, ZooKeeperAuthorizer, FirstAuthorizer),
            "Whether clients need ACLs for what they do; empty: they do not."),
        ReadOnlyKey("auto.create.topics.enable", ConfigType.Boolean, "true", null,
            "Whether a Metadata request that allows it creates topics."),
        ReadOnlyKey("broker.id", ConfigType.Int, "0", Range(0), "This broker's id."),
        ReadOnlyKey("broker.rack", ConfigType.String, "", null, "The rack this broker stands in; empty: none."),
        ReadOnlyKey("connections.max.idle.ms", ConfigType.Long, "600000", Range(1), "A connection that is idle for longer is closed."),
        ReadOnlyKey(
            "connections.max.reauth.ms", ConfigType.Long, "0", Range(0),
            "After this time a client has to log in again, in milliseconds; 0: never."),
        ReadOnlyKey(
            DefaultReplicationFactor, ConfigType.Int, "1", Range(1),
            "Replicas of a topic that is created without a number. By default, it has one on each broker, up to 3."),
        ReadOnlyKey(
            "delegation.token.expiry.time.ms", ConfigType.Long, "86400000", Range(1),
            "How long a delegation token holds unless it is renewed, in milliseconds."),
        ReadOnlyKey(
            "delegation.token.max.lifetime.ms", ConfigType.Long, "604800000", Range(1),
            "How long a delegation token holds at most, in milliseconds."),
        ReadOnlyKey(
            "delegation.token.secret.key", ConfigType.Password, "", null,
            "A secret of the cluster, from which the passwords of delegation tokens are computed; empty: there are no tokens."),
        ReadOnlyKey("delete.topic.enable", ConfigType.Boolean, "true", null, "Whether topics can be deleted."),
        ReadOnlyKey("fetch.max.bytes", ConfigType.Int, "57671680", Range(1024), "The most that one Fetch request gets, in bytes."),
        RateLimit(
            FollowerThrottledRate,
            "How fast this broker's replicas catch up, in bytes a second, where follower.replication.throttled.replicas names them."),
        ReadOnlyKey(
            GroupConfig.MigrationKey, ConfigType.String, "bidirectional", OneOf("bidirectional", "upgrade", "downgrade", "disabled"),
            "Whether groups with members may change to the consumer protocol (upgrade) and back to the classic one (downgrade)."),
        ReadOnlyKey("group.initial.rebalance.delay.ms", ConfigType.Int, "3000", Range(0),
            "How long a new group waits for more members to join."),
        ReadOnlyKey("group.max.session.timeout.ms", ConfigType.Int, "1800000", Range(1),
            "The longest session timeout that a member may ask for."),
        ReadOnlyKey("group.max.size", ConfigType.Int, "2147483647", Range(1), "How many members a group may have."),
        ReadOnlyKey("group.min.session.timeout.ms", ConfigType.Int, "6000", Range(1),
            "The shortest session timeout that a member may ask for."),
        RateLimit(
            LeaderThrottledRate,
            "How fast this broker sends to replicas that catch up, in bytes a second, where leader.replication.throttled.replicas names "
            + "its own. Entries that are still in the write-ahead log are sent without this limit."),
        ReadOnlyKey(
            "inter.broker.listener.name", ConfigType.String, "PLAINTEXT", null,
            "The listener on which brokers forward requests to each other."),
        ReadOnlyKey(
            "listener.security.protocol.map", ConfigType.String,
            "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL", null,
            "The protocol of each listener, as NAME:PROTOCOL. The four protocols are also names."),
        ReadOnlyKey("listeners", ConfigType.String, "PLAINTEXT://127.0.0.1:9092", null, "Where the broker listens for clients."),
        ReadOnlyKey("log.dirs", ConfigType.String, "data", null, "Where the data is."),
        ReadOnlyKey("log.retention.check.interval.ms", ConfigType.Long, "300000", Range(1),
            "How often to look for old segments, in milliseconds."),
        ReadOnlyKey("max.connections", ConfigType.Int, "2147483647", Range(0), "Open connections; further ones are closed."),
        ReadOnlyKey("max.connections.per.ip", ConfigType.Int, "2147483647", Range(0),
            "Open connections of each address; further ones are closed."),
        ReadOnlyKey(
            "max.connections.per.ip.overrides", ConfigType.String, "", null,
            "Other limits of single addresses, such as 10.0.0.1:100,10.0.0.2:200."),
        ReadOnlyKey("max.incremental.fetch.session.cache.slots", ConfigType.Int, "1000", Range(0), "How many fetch sessions are kept."),
        ReadOnlyKey("node.id", ConfigType.Int, "0", Range(0), "This broker's id."),
        ReadOnlyKey("num.partitions", ConfigType.Int, "1", Range(1), "Partitions of a topic that is created without a number."),
        ReadOnlyKey("offset.metadata.max.bytes", ConfigType.Int, "4096", Range(0),
            "How much metadata may come with a committed offset, in bytes."),
        ReadOnlyKey("offsets.retention.minutes", ConfigType.Int, "10080", Range(1), "How long an empty group's offsets are kept."),
        ReadOnlyKey("offsets.topic.num.partitions", ConfigType.Int, "50", Range(1), "Partitions of __consumer_offsets when it is created."),
        ReadOnlyKey(
            InternalTopics.OffsetsFactor, ConfigType.Int, "3", Range(1),
            "Replicas of __consumer_offsets and _schemas. By default a smaller cluster begins with fewer, and adds them as it grows."),
        ReadOnlyKey("producer.id.expiration.ms", ConfigType.Int, "86400000", Range(1), "How long an idle producer's state is kept."),
        ReadOnlyKey(
            ReplicaLagTimeMaxMs, ConfigType.Long, "10000", Range(1),
            "A replica is out of sync if it has not caught up with its leader for this long, in milliseconds."),
        RateLimit(
            "replica.alter.log.dirs.io.max.bytes.per.second", "No effect. A broker has one folder, so no replica moves to another.") with
        {
            Effect = ConfigEffect.None,
        },
        ReadOnlyKey(
            "sasl.enabled.mechanisms", ConfigType.List, "SCRAM-SHA-512,SCRAM-SHA-256", null,
            "How clients may log in: SCRAM-SHA-512, SCRAM-SHA-256, PLAIN or OAUTHBEARER."),
        ReadOnlyKey("sasl.jaas.config", ConfigType.Password, "", null,
            "The login of brokers on each other. For OAUTHBEARER: ssl.truststore.location, the authorities of the issuer of tokens."),
        ReadOnlyKey(
            "sasl.mechanism.inter.broker.protocol", ConfigType.String, "",
            OneOf("", "SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN", "OAUTHBEARER", "GSSAPI"),
            "How brokers log in to each other, which needs SCRAM or PLAIN; empty: with the first enabled mechanism."),
        ReadOnlyKey(
            "sasl.oauthbearer.clock.skew.seconds", ConfigType.Int, "30", Range(0),
            "By how much the clocks of the issuer and of the broker may differ, in seconds."),
        ReadOnlyKey(
            "sasl.oauthbearer.expected.audience", ConfigType.List, "", null,
            "The services that tokens may be for; each token names its own (aud)."),
        ReadOnlyKey("sasl.oauthbearer.expected.issuer", ConfigType.String, "", null, "Who must have issued a token (iss)."),
        ReadOnlyKey(
            "sasl.oauthbearer.jwks.endpoint.refresh.ms", ConfigType.Long, "300000", Range(1),
            "How often the issuer's keys are loaded, in milliseconds. A withdrawn key is accepted for so long."),
        ReadOnlyKey(
            "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", ConfigType.Long, "10000", Range(1),
            "The longest pause after a failure to load the issuer's keys, in milliseconds."),
        ReadOnlyKey(
            "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", ConfigType.Long, "100", Range(1),
            "The pause after a failure to load the issuer's keys, in milliseconds. It doubles with each further one."),
        ReadOnlyKey(
            "sasl.oauthbearer.jwks.endpoint.url", ConfigType.String, "", null,
            "The public keys of the issuer, a JSON Web Key Set at https:// or file:///."),
        ReadOnlyKey("sasl.oauthbearer.sub.claim.name", ConfigType.String, "sub", null, "The claim of a token that names the user."),
        ReadOnlyKey(
            "ssl.client.auth", ConfigType.String, "none", OneOf("none", "requested", "required"),
            "Whether clients of TLS listeners need a certificate."),
        ReadOnlyKey("ssl.enabled.protocols", ConfigType.List, "TLSv1.2,TLSv1.3", null, "The versions of TLS that clients may use."),
        ReadOnlyKey("ssl.key.password", ConfigType.Password, "", null, "The password of the private key in a PEM file."),
        ReadOnlyKey(
            "ssl.keystore.location", ConfigType.String, "", null,
            "The file with the certificate, its chain and the private key, as PEM or PKCS#12."),
        ReadOnlyKey("ssl.keystore.password", ConfigType.Password, "", null, "The password of a PKCS#12 file."),
        ReadOnlyKey("ssl.keystore.type", ConfigType.String, "", CheckStoreType, "No effect. The file's content tells its type.") with
        {
            Effect = ConfigEffect.None,
        },
        ReadOnlyKey(
            "ssl.principal.mapping.rules", ConfigType.String, "DEFAULT", null,
            "Rules that make names of users out of the names in client certificates."),
        ReadOnlyKey("ssl.truststore.location", ConfigType.String, "", null, "The file with the authorities of client certificates."),
        ReadOnlyKey("ssl.truststore.password", ConfigType.Password, "", null, "The password of that file."),
        ReadOnlyKey("ssl.truststore.type", ConfigType.String, "", CheckStoreType, "No effect. The file's content tells its type.") with
        {
            Effect = ConfigEffect.None,
        },
        ReadOnlyKey(
            "super.users", ConfigType.String, "", null,
            "The principals that may do everything, such as User:alice, separated by semicolons."),
        ReadOnlyKey(
            "transaction.max.timeout.ms", ConfigType.Int, "900000", Range(1),
            "The longest transaction timeout that a producer may ask for, in milliseconds."),
        ReadOnlyKey(
            "transaction.state.log.num.partitions", ConfigType.Int, "50", Range(1),
            "Partitions of __transaction_state when it is created."),
        ReadOnlyKey(
            InternalTopics.TransactionStateFactor, ConfigType.Int, "3", Range(1),
            "Replicas of __transaction_state. By default a smaller cluster begins with fewer, and adds them as it grows."),
        ReadOnlyKey(
            "transactional.id.expiration.ms", ConfigType.Int, "604800000", Range(1),
            "How long an unused transactional id is remembered, in milliseconds."),
        ReadOnlyKey("socket.request.max.bytes", ConfigType.Int, "104857600", Range(1), "The largest request, in bytes."),
    ]).OrderBy(key => key.Name, StringComparer.Ordinal)];

    /// <summary>A config that cannot change while the broker runs.</summary>
    public static ConfigKey ReadOnlyKey(string name, ConfigType type, string value, Func<string, string?>? check, string doc) =>
        new() { Name = name, Type = type, Default = value, Check = check ?? (_ => null), Doc = doc };

    private static IEnumerable<ConfigKey> DefaultsOfTopics() =>
        from key in TopicConfigs.Keys
        where key.BrokerKey is not null
        select key with
        {
            Name = key.BrokerKey!,
            BrokerKey = null,
            IsDynamic = true,
            Doc = $"Of topics that do not set {key.Name}: {key.Doc}",
        };

    // Java ignores the case, and its type JKS also reads PKCS#12 files.
    private static string? CheckStoreType(string value) => OneOf("", "PEM", "PKCS12", "JKS")(value.ToUpperInvariant());

    private static ConfigKey RateLimit(string name, string doc) =>
        ReadOnlyKey(name, ConfigType.Long, "9223372036854775807", Range(0), doc) with { IsDynamic = true };
}
