using System.Text;
using Chronik.Admin;
using Chronik.Cli.Tests;
using Chronik.Client;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Schedules.Tests;

/// <summary>A topic, and a topic for its letters. The tests write the letters themselves.</summary>
public abstract class LetterRig(SecuredFixture broker)
{
    private protected static readonly Login Admin = new("admin");

    protected SecuredFixture Broker => broker;

    protected string Team { get; } = $"t{Guid.NewGuid():N}";

    protected string Jobs => $"{Team}.jobs";

    protected string Letters => $"dlq.{Team}";

    protected string Resend => $"dead-letter resend {Letters} --trust {Jobs}";

    protected string Dismiss => $"dead-letter dismiss {Letters}";

    protected async Task CreateAsync(string settings = "retention.ms=-1")
    {
        await broker.OutputAsync($"topic create {Jobs} -p 1 -c {settings}");
        await broker.OutputAsync($"topic create {Letters} -p 2 -c errors.deadletterqueue.group.enable=true");
    }

    protected Task<string> JobsAsync() => broker.OutputAsync($"consume {Jobs}");

    protected Task<string> CountAsync() => broker.OutputAsync($"dead-letter count {Letters}");

    /// <param name="headers">Each as NAME=VALUE.</param>
    private protected static NewRecord Record(string? key, string? value, params IEnumerable<string> headers) => new(
        key is null ? (ReadOnlyMemory<byte>?)null : Encoding.UTF8.GetBytes(key),
        value is null ? (ReadOnlyMemory<byte>?)null : Encoding.UTF8.GetBytes(value),
        [.. headers.Select(one => one.Split('=')).Select(one => KeyValuePair.Create(one[0], (byte[]?)Encoding.UTF8.GetBytes(one[1])))],
        Timestamp: null);

    private protected NewRecord Letter(string group, long offset, string value, string? key = null) =>
        Record(key, value, [.. KafkaHeaders(group, offset), $"{DeadLetterHeaders.Copied}=true"]);

    private protected IEnumerable<string> KafkaHeaders(string group, long offset) =>
        $"topic={Jobs} partition=0 offset={offset} group={group}".Split(' ').Select(header => DeadLetterHeaders.Prefix + header);

    private protected Task WriteAsync(IEnumerable<NewRecord> letters, int partition = 0) => broker.UseAsync(Admin, async kafka =>
    {
        Producer producer = await Producer.OpenAsync(kafka, await kafka.TopicAsync(Letters, [partition]), CompressionType.None);
        foreach (NewRecord letter in letters) await producer.AddAsync(letter, partition);
        await producer.FlushAsync();
    });
}
