using System.Text;
using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>Cancels the records that wait in a topic with schedule.target.</summary>
internal static class Schedules
{
    public const int ListedMax = 10_000;
    public const string TooLate = "A cancellation has no effect on a record that is delivered already.";

    /// <summary>
    /// Throws unless the topic is a schedule: any other topic would ignore the headers that schedule or cancel a record. Needs Read or
    /// DescribeConfigs.
    /// </summary>
    /// <exception cref="ClientException">The topic has no schedule.target, or the caller may not know.</exception>
    public static async Task RequireAsync(KafkaCluster cluster, string topic)
    {
        await cluster.TopicAsync(topic);
        string refusal = $"{topic} has no {ScheduleConfigs.Target}, so no record waits in it.";
        if (!await Backlogs.AreKnownAsync(cluster)) throw new ClientException($"{refusal} Only Chronik has schedules.");
        if (await HasTargetAsync(cluster, topic)) return;
        string[] schedules = [.. (await DeliveryLinks.ReadAllAsync(cluster)).Targets
            .Where(link => link.Value == topic && link.Key.Kind == ConfigResourceKind.Topic).Select(link => link.Key.Name)];
        string advice = schedules.Length > 0
            ? $"Its records wait in {Words.FirstFew(schedules)}."
            : $"`chronik topic create NAME -c {ScheduleConfigs.Target}={topic}` creates a topic that delivers to it.";
        throw new ClientException($"{refusal} {advice}");
    }

    /// <param name="partition">Null to write a cancellation to every partition, as several may have a record with this id.</param>
    public static async Task CancelIdAsync(KafkaCluster cluster, string topic, int? partition, string id)
    {
        await RequireAsync(cluster, topic);
        await WriteCancellationAsync(cluster, topic, partition is { } chosen ? [chosen] : null, ScheduleHeaders.Cancel, id);
    }

    public static async Task CancelOffsetAsync(KafkaCluster cluster, string topic, int partition, long offset, bool isDry = false)
    {
        await RequireAsync(cluster, topic);
        int[] chosen = (await cluster.TopicAsync(topic)).ChoosePartitions([partition]);
        long end = (await PartitionOffsets.ListAsync(cluster, topic, chosen, PartitionOffsets.End))[partition];
        if (offset >= end) throw new ClientException($"{topic}-{partition} has no offset {offset}: it ends at {end}.");
        if (!isDry) await WriteCancellationAsync(cluster, topic, chosen, ScheduleHeaders.CancelOffset, $"{offset}");
    }

    private static async Task<bool> HasTargetAsync(KafkaCluster cluster, string topic)
    {
        DescribeWaitingResponse answer = await cluster.AskAnyAsync(new DescribeWaitingRequest { Topic = topic }, Backlogs.Version);
        if (answer.ErrorCode == 0) return answer.IsSchedule;
        try
        {
            return (await TopicSettings.ReadAsync(cluster, topic)).Any(row => row is { Name: ScheduleConfigs.Target, Value.Length: > 0 });
        }
        catch (ClientException e) when (e.Error == KafkaError.TopicAuthorizationFailed)
        {
            throw Refusal.Of(topic, e.Error, $"checking for {ScheduleConfigs.Target} needs the permission Read or DescribeConfigs");
        }
    }

    private static async Task WriteCancellationAsync(KafkaCluster cluster, string topic, int[]? partitions, string header, string value)
    {
        MetadataResponse.MetadataResponseTopic described = await cluster.TopicAsync(topic);
        Producer producer = await Producer.OpenAsync(cluster, described, CompressionType.None);

        // A cancellation without a key would also remove the id's records in other partitions, whatever their keys. So a cancellation for
        // one partition gets a key, for which the header's name serves.
        ReadOnlyMemory<byte>? key = partitions is null ? null : new ReadOnlyMemory<byte>?(Encoding.UTF8.GetBytes(header));
        NewRecord cancellation = new(key, Value: null, [new(header, Encoding.UTF8.GetBytes(value))], Timestamp: null);
        foreach (int partition in described.ChoosePartitions(partitions)) await producer.AddAsync(cancellation, partition);
        await producer.FlushAsync();
    }
}
