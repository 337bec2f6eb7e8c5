using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>
/// The setting chronik.import.exact.at, which spares most comparisons of a compacted copy. The source keeps a tombstone for
/// delete.retention.ms. So a copy that had all tombstones at some time cannot miss one before that much time has passed.
/// </summary>
internal static class ExactTime
{
    private const int TrustedPart = 2; // Of delete.retention.ms. The rest allows for machines whose clocks differ.
    private const int RenewedPart = 8;

    public static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    /// <summary>0 if the copy has no such time.</summary>
    public static long Of(ImportTopic topic) => StoredOf(topic).AtMs;

    /// <summary>True if the copy cannot have missed a tombstone since its stored time.</summary>
    /// <remarks>A retention that was raised since then does not count: the source may have removed a tombstone before.</remarks>
    public static bool IsRecent(ImportTopic topic) => IsRecent(Of(topic), Math.Min(StoredOf(topic).RetentionMs, RetentionOf(topic)));

    /// <summary>The same for a time that the importer has just seen.</summary>
    public static bool IsRecent(ImportTopic topic, long atMs) => IsRecent(atMs, RetentionOf(topic));

    /// <summary>True if a later time is worth a change of the metadata.</summary>
    public static bool IsWorthWriting(ImportTopic topic, long atMs) =>
        atMs - Of(topic) > Math.Min(StoredOf(topic).RetentionMs, RetentionOf(topic)) / RenewedPart;

    /// <summary>Does nothing if the user's permissions forbid it. Then the copy is compared each time.</summary>
    /// <param name="atMs">Null removes the time.</param>
    public static async Task TryWriteAsync(ImportClusters clusters, ImportTopic topic, long? atMs)
    {
        try
        {
            string? value = atMs is null ? null : $"{atMs},{RetentionOf(topic)}";
            await TopicSettings.AlterAsync(clusters.Target, topic.Name, [(ImportConfigs.ExactAt, value)]);
        }
        catch (ClientException e) when (e.Error != KafkaError.None && (atMs is not null || !e.Error.IsRetriable()))
        {
            // Without the new time, the old one only expires sooner.
        }
    }

    private static bool IsRecent(long atMs, long retentionMs) => atMs > 0 && Math.Abs(NowMs - atMs) < retentionMs / TrustedPart;

    private static (long AtMs, long RetentionMs) StoredOf(ImportTopic topic) =>
        ImportConfigs.ParseNumbers(topic.Copy?.ValueOf(ImportConfigs.ExactAt) ?? "") is [var at, var retention] ? (at, retention) : default;

    private static long RetentionOf(ImportTopic topic) => Math.Max(0, topic.Original?.NumberOf(TopicConfigs.DeleteRetentionMs) ?? 0);
}
