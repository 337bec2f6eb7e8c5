namespace Chronik.Model;

/// <summary>The configs schedule.* of a topic.</summary>
/// <param name="ResumeAtMs">0 unless an operator has named a time to deliver from.</param>
internal sealed record ScheduleConfig(string Target, long DelayMs, long MaxDelayMs, int MaxRecords, long ResumeAtMs)
{
    /// <summary>The version of the metadata in which <see cref="ResumeAtMs"/> was read. Of two values, it tells the newer one.</summary>
    public long ResumeVersion { get; init; }
}

/// <summary>The configs errors.deadletterqueue.* of a share group.</summary>
internal sealed record DeadLetterConfig(string Topic, bool CopiesRecords)
{
    /// <summary>The user who has chosen these configs. Null if no ACL limits that user, or if the broker did not record one.</summary>
    public string? Author { get; init; }
}

/// <summary>A topic to which the broker delivers scheduled records or dead letters.</summary>
/// <param name="Config">Null if the topic takes no records.</param>
/// <param name="Problem">Why it takes none.</param>
internal sealed record DeliveryTarget(string Topic, int Partitions, TopicConfig? Config, string? Problem)
{
    public bool IsMissing { get; init; }

    /// <summary>The partition that the source has chosen for the records; null if the source partition's number decides.</summary>
    public int? ChosenPartition { get; init; }

    public static DeliveryTarget Refusing(string topic, string reason) => new(topic, 0, null, $"the topic {topic} {reason}");
}
