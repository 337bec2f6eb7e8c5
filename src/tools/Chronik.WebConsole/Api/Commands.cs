using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Chronik.Admin;
using Chronik.Client;

namespace Chronik.WebConsole;

/// <summary>Writes the commands that do the same as the API. They name this node, so they never change another cluster.</summary>
internal static class Commands
{
    private const string DefaultKafka = "127.0.0.1:9092";
    private const string DefaultHttp = "127.0.0.1:9644";
    private const int RecordBytesMax = 2000;

    /// <summary>Where Kafka clients reach this node; null until the node has registered.</summary>
    public static string? KafkaAddress(this ApiCall call)
    {
        if (call.Metadata.Brokers.GetValueOrDefault(call.Api.Node.Id) is not { Endpoints: [var endpoint, ..] }) return null;
        string host = endpoint.Host is "0.0.0.0" or "::" ? call.Context.Request.Host.Host : endpoint.Host;
        return $"{host}:{endpoint.Port}";
    }

    /// <summary>A command that uses the Kafka port.</summary>
    public static string Command(this ApiCall call, params IEnumerable<string> arguments) =>
        ShellCommand.Line([.. arguments, .. BrokerOption(call)]);

    /// <summary>A command that takes a name, which may look like an option.</summary>
    public static string CommandAbout(this ApiCall call, string[] verbs, string name, IEnumerable<string> options) =>
        ShellCommand.LineWithName(verbs, name, [.. options, .. BrokerOption(call)]);

    /// <summary>A command of <c>chronik cluster</c>, which uses the HTTP port.</summary>
    public static string ClusterCommand(this ApiCall call, params IEnumerable<string> arguments)
    {
        string http = $"{(call.Api.Host.HasTls ? "https://" : "")}{call.Context.Request.Host}";
        return ShellCommand.Line(http == DefaultHttp ? ["cluster", .. arguments] : ["cluster", .. arguments, "--http", http]);
    }

    /// <summary>The command that writes a record: as a line of text if that is exact, otherwise as JSON.</summary>
    /// <param name="json">The same record, as the request has it.</param>
    public static string ProduceCommand(this ApiCall call, string topic, int? partition, NewRecord record, JsonElement json)
    {
        List<string> words = partition is null ? ["produce", topic] : ["produce", topic, "-p", $"{partition}"];
        foreach (ApiParameter option in RecordRoutes.Encoding.Append(DeliverAt.Parameter))
            if (call.QueryText(option.Name) is { } given) words.AddRange($"--{option.Name}", given);
        if (JsonMarshal.GetRawUtf8Value(json).Length > RecordBytesMax) return $"{call.Command([.. words, "--json"])} < record.json";
        string? key = record.Key is { } bytes ? Plain(bytes.Span) : "";
        string?[] headers = [.. record.Headers.Select(PlainHeader)];
        string? value = record.Value is { } text ? Plain(text.Span) : null;
        if (record.Timestamp is null && value is not null && key is not null && !headers.Contains(null))
        {
            if (record.Key is not null) words.AddRange("-k", key);
            foreach (string? header in headers) words.AddRange("-H", header!);
            return $"echo {Words.Quoted(value)} | {call.Command(words)}";
        }

        ArrayBufferWriter<byte> line = new();
        using (Utf8JsonWriter writer = new(line, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping })) json.WriteTo(writer);
        return $"printf %s {Words.Quoted(Encoding.UTF8.GetString(line.WrittenSpan))} | {call.Command([.. words, "--json"])}";
    }

    /// <summary>Null unless the bytes are a line that echo and the command pass on unchanged.</summary>
    private static string? Plain(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty || bytes[0] is (byte)'-' or (byte)'@' or > 0x7f) return null;
        return ValueFormats.IsText(bytes) && !bytes.ContainsAny("\\\r\n"u8) ? Encoding.UTF8.GetString(bytes) : null;
    }

    /// <summary>NAME=VALUE; null if the option -H cannot express the header.</summary>
    private static string? PlainHeader(KeyValuePair<string, byte[]?> header)
    {
        if (header.Value is null || header.Key is "" || header.Key.Contains('=', StringComparison.Ordinal)) return null;
        return Plain([.. Encoding.UTF8.GetBytes($"{header.Key}="), .. header.Value]);
    }

    private static string[] BrokerOption(ApiCall call) => call.KafkaAddress() is { } kafka and not DefaultKafka ? ["-b", kafka] : [];
}
