using System.CommandLine;
using System.Diagnostics;
using System.Text;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.Messages;

namespace Chronik.Cli;

/// <summary><c>chronik produce</c>: writes each line of the input as a record.</summary>
internal static class ProduceCommand
{
    private static readonly TimeSpan CreationTimeout = TimeSpan.FromSeconds(5);

    public static Command Create(Runner run)
    {
        Argument<string> topic = run.TopicArgument<string>("TOPIC");
        Argument<FileInfo?> file = new("FILE")
        {
            Description = "The file to read; without it, the standard input",
            Arity = ArgumentArity.ZeroOrOne,
        };
        Option<string?> key = new("--key", "-k") { Description = "The key of all records" };
        Option<string?> separator = new("--key-separator", "-K")
        {
            Description = @"Each line is a key, this text (\t is a tab), and a value",
            HelpName = "TEXT",
        };
        Option<string[]> headers = new("--header", "-H")
        {
            Description = "A header of all records; may be repeated",
            HelpName = "NAME=VALUE",
        };
        Option<int?> partition = new("--partition", "-p") { Description = "Write all records to this partition, not by their keys" };
        Option<string> compression = new("--compression", "-z") { Description = "How to compress", DefaultValueFactory = _ => "none" };
        compression.AcceptOnlyFromAmong("none", "gzip", "snappy", "lz4", "zstd");
        DeliverAtOption deliverAt = new();
        Command command = new("produce", "Writes each line of the input as a record; with --json, each object of `consume --json`")
        {
            topic, file, key, separator, headers, partition, compression, deliverAt,
        };
        RegistryOption registry = new();
        EncodingOptions keyEncoding = new(isKey: true);
        EncodingOptions valueEncoding = new(isKey: false);
        foreach (Option option in valueEncoding.All.Concat(keyEncoding.All).Append(registry)) command.Add(option);
        run.SetAction(command, async session =>
        {
            if (session.Get(key) is not null && session.Get(separator) is not null)
                throw new CommandException("--key and --key-separator both set keys: leave one of them out", ExitCodes.Usage);
            if (session.IsJson && session.Get(separator) is not null)
                throw new CommandException("--key-separator is for text; with --json each line names its key", ExitCodes.Usage);
            ReadOnlyMemory<byte>? fixedKey = session.Get(key) is { } text ? Encoding.UTF8.GetBytes(text) : (ReadOnlyMemory<byte>?)null;
            KeyValuePair<string, byte[]?>[] fixedHeaders =
            [
                .. (session.Get(headers) ?? []).Select(header => ConfigCommand.Split(header, "a header is given as NAME=VALUE"))
                    .Select(pair => KeyValuePair.Create(pair.Name, (byte[]?)Encoding.UTF8.GetBytes(pair.Value))),
            ];
            if (session.Get(separator) is "") session.Terminal.Warn("--key-separator is empty, so each line is a value without a key");
            string? keySeparator = session.Get(separator) is { Length: > 0 } typed ? Separator.Parse(typed) : null;
            Func<NewRecord, NewRecord> addDeliveryTime = await deliverAt.StamperAsync(session, session.Get(topic));
            int? fixedPartition = session.Get(partition);
            await using Stream input = session.Get(file) is { } named ? Open(named) : session.Terminal.Input;
            SchemaEncoder? keyEncoder = await keyEncoding.EncoderAsync(session, registry, session.Get(topic));
            SchemaEncoder? valueEncoder = await valueEncoding.EncoderAsync(session, registry, session.Get(topic));
            MetadataResponse.MetadataResponseTopic target = await FindOrCreateAsync(session, session.Get(topic));
            if (fixedPartition is { } chosen) target.ChoosePartitions([chosen]); // Throws if the topic lacks this partition.
            Producer producer = await Producer.OpenAsync(session.Cluster, target, CodecOf(session.Get(compression)!));
            string howToEnd = OperatingSystem.IsWindows() ? "Ctrl-Z and Enter end" : "Ctrl-D ends";
            if (session.Get(file) is null && session.Terminal.IsInputTyped)
                await session.Terminal.Errors.WriteLineAsync($"Each line is a record. {howToEnd} the input.");
            RetentionCheck retention = new(session.Cluster, session.Get(topic));
            using Progress progress = new(session.Terminal, isWanted: true);
            try
            {
                await ReaderOf(session, keySeparator, valueEncoder).ReadAsync(input, producer, async record =>
                {
                    NewRecord completed = record with { Key = record.Key ?? fixedKey, Headers = [.. record.Headers, .. fixedHeaders] };
                    await producer.AddAsync(await PrepareAsync(addDeliveryTime(completed)), fixedPartition);
                    progress.Add(1);
                }, session.Stop);
            }
            catch (ClientException e)
            {
                string reason = e.Message[^1] is '.' or '?' ? e.Message : $"{e.Message}.";
                string uncertain =
                    producer.RecordsInDoubt > 0 ? $"; the next {producer.RecordsInDoubt} may be written or not" : string.Empty;
                throw new CommandException($"{reason} Records written: {producer.Written}{uncertain}.", CommandException.ExitCodeOf(e));
            }

            async ValueTask<NewRecord> PrepareAsync(NewRecord record)
            {
                try
                {
                    await retention.RequireUnexpiredAsync(record);
                    return SchemaEncoder.Encode(record, keyEncoder, valueEncoder);
                }
                catch (ClientException e)
                {
                    await producer.FlushAsync(); // As after any other bad line, the records before it are written.
                    throw new ClientException($"record {progress.Records + 1}: {TerminalText.Escape(e.Message)}");
                }
            }
        });
        return command;
    }

    private static async Task<MetadataResponse.MetadataResponseTopic> FindOrCreateAsync(Session session, string name)
    {
        KafkaError error = await AskAsync(create: false);
        if (error != KafkaError.UnknownTopicOrPartition) return await session.Cluster.TopicAsync(name);
        // Brokers answer UNKNOWN_TOPIC_OR_PARTITION while they create a topic, but also if they never will.
        TimeSpan timeout = session.Timeout < CreationTimeout ? session.Timeout : CreationTimeout;
        long start = Stopwatch.GetTimestamp();
        while (error is KafkaError.UnknownTopicOrPartition or KafkaError.LeaderNotAvailable && Stopwatch.GetElapsedTime(start) < timeout)
        {
            error = await AskAsync(create: true);
            if (error != KafkaError.None) await Task.Delay(RetryTimeout.Backoff, session.Stop);
        }

        if (error == KafkaError.UnknownTopicOrPartition)
        {
            throw new CommandException(
                $"{name}: there is no such topic, and the broker does not create it by itself. Use `chronik topic create {name}`.");
        }

        if (error != KafkaError.None && !error.IsRetriable()) throw Refusal.Of(name, error);
        MetadataResponse.MetadataResponseTopic topic = await session.Cluster.TopicAsync(name);
        await session.Terminal.Errors.WriteLineAsync(
            $"{name} did not exist. The broker has created it, with partitions: {topic.Partitions.Count}");
        return topic;

        async Task<KafkaError> AskAsync(bool create) =>
            (KafkaError)(await session.Cluster.MetadataAsync([name], create)).Topics[0].ErrorCode;
    }

    private static RecordReader ReaderOf(Session session, string? separator, SchemaEncoder? valueEncoder)
    {
        if (session.IsJson) return new JsonReader();
        return separator is null && valueEncoder is { TakesOnlyObjects: true }
            ? new JsonReader(readsValues: true)
            : new LineReader(separator, skipsBlanks: valueEncoder is { TakesBlanks: false });
    }

    private static FileStream Open(FileInfo file)
    {
        try
        {
            return file.OpenRead();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CommandException(e.Message, ExitCodes.Usage);
        }
    }

    private static CompressionType CodecOf(string name) => Enum.Parse<CompressionType>(name, ignoreCase: true);
}
