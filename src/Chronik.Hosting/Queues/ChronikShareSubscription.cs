using Akka.Actor;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>
/// An actor that reads a topic as a queue, in a share group. It sends each record to its parent as a <see cref="Received{T}"/>. The parent
/// answers with the record's Ack, Retry or Reject. The record's lock is renewed until then, for up to 5 minutes.
/// </summary>
public static class ChronikShareSubscription
{
    /// <summary>Creates the actor. Start it as a child of the actor that receives the records.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="group">The share group. A new one starts at the oldest record, and keeps failed jobs in the topic dlq.TOPIC.</param>
    /// <param name="maxRecords">How many records the parent may have without answering them.</param>
    public static Props Props<T>(string topic, string group, int maxRecords = 1)
        where T : class => Props<T>(topic, group, maxRecords, ShareOptions.DefaultMaxLockTime);

    /// <summary>Creates an actor that sends <see cref="Received{TKey, T}"/>, which has a typed key.</summary>
    /// <inheritdoc cref="Props{T}(string, string, int)" path="/param"/>
    public static Props Props<TKey, T>(string topic, string group, int maxRecords = 1)
        where T : class => Props<TKey, T>(topic, group, maxRecords, ShareOptions.DefaultMaxLockTime);

    /// <summary>Creates the actor with another limit for its jobs.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="group">The share group.</param>
    /// <param name="maxRecords">How many records the parent may have without answering them.</param>
    /// <param name="maxLockTime">How long a record's lock is renewed. Without an answer by then, the record counts as Retry.</param>
    public static Props Props<T>(string topic, string group, int maxRecords, TimeSpan maxLockTime)
        where T : class => Create(topic, group, new MessageFactory<T>(), maxRecords, maxLockTime);

    /// <inheritdoc cref="Props{T}(string, string, int, TimeSpan)"/>
    public static Props Props<TKey, T>(string topic, string group, int maxRecords, TimeSpan maxLockTime)
        where T : class => Create(topic, group, new MessageFactory<TKey, T>(), maxRecords, maxLockTime);

    /// <summary>Creates an actor that can keep the order of each key.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="group">The share group.</param>
    /// <param name="orderByKey">
    /// Whether a record comes only when all earlier records of its key are finished. This gives the group share.ordering=key, and ten
    /// attempts unless it has a limit. If the group cannot keep order, the parent gets <see cref="SubscriptionFailed"/>, and no record.
    /// </param>
    /// <param name="maxRecords">How many records the parent may have without answering them.</param>
    /// <param name="maxLockTime">How long a record's lock is renewed; null for 5 minutes.</param>
    public static Props Props<T>(string topic, string group, bool orderByKey, int maxRecords = 1, TimeSpan? maxLockTime = null)
        where T : class =>
        Create(topic, group, new MessageFactory<T>(), maxRecords, maxLockTime ?? ShareOptions.DefaultMaxLockTime, orderByKey);

    /// <inheritdoc cref="Props{T}(string, string, bool, int, TimeSpan?)"/>
    public static Props Props<TKey, T>(string topic, string group, bool orderByKey, int maxRecords = 1, TimeSpan? maxLockTime = null)
        where T : class =>
        Create(topic, group, new MessageFactory<TKey, T>(), maxRecords, maxLockTime ?? ShareOptions.DefaultMaxLockTime, orderByKey);

    /// <summary>Creates the actor with all options of a queue. Their MaxConcurrency is maxRecords.</summary>
    /// <exception cref="Server.Configuration.ChronikStartException">An option is not understood.</exception>
    public static Props Props<T>(string topic, string group, QueueOptions options)
        where T : class => Create(topic, group, new MessageFactory<T>(), options);

    /// <inheritdoc cref="Props{T}(string, string, QueueOptions)"/>
    public static Props Props<TKey, T>(string topic, string group, QueueOptions options)
        where T : class => Create(topic, group, new MessageFactory<TKey, T>(), options);

    private static Props Create(
        string topic, string group, MessageFactory messages, int maxRecords, TimeSpan maxLockTime, bool orderByKey = false) =>
        Create(topic, group, messages, new() { MaxConcurrency = maxRecords, MaxLockTime = maxLockTime, OrderByKey = orderByKey });

    private static Props Create(string topic, string group, MessageFactory messages, QueueOptions options)
    {
        ShareOptions share = options.For(topic, group, user: null) with { MayCollectJobs = true };
        return Akka.Actor.Props.Create(() => new ShareActor(share, messages));
    }
}

/// <summary>Tells a <see cref="ChronikShareSubscription"/> that a record shall be delivered again, to any member.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Offset">The offset of the record.</param>
public sealed record RetryRecord(int Partition, long Offset);

/// <summary>Tells a <see cref="ChronikShareSubscription"/> that a record cannot be processed.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Offset">The offset of the record.</param>
public sealed record RejectRecord(int Partition, long Offset);
