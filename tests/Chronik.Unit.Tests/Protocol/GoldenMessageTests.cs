using System.Collections;
using System.Globalization;
using System.Text.Json;

namespace Chronik.Protocol.Tests;

/// <summary>Messages that Apache Kafka's own classes read and write; Golden/README.md says how to make the files.</summary>
public class GoldenMessageTests
{
    private const string InputVariable = "CHRONIK_GOLDEN_INPUT";

    public static TheoryData<string> Messages => [.. Lines().Select(line => line.Split(' ')[0]).Distinct()];

    [Theory]
    [MemberData(nameof(Messages))]
    public void Kafka_reads_and_writes_the_same_bytes_with_the_same_meaning(string name)
    {
        MessageType type = MessageType.Named(name);
        foreach (string line in Lines().Where(line => line.StartsWith(name + " ", StringComparison.Ordinal)))
        {
            string[] words = line.Split(' ', 4);
            short version = short.Parse(words[1], CultureInfo.InvariantCulture);
            byte[] bytes = Convert.FromHexString(words[2]);
            IMessage message = type.Read(bytes, version);
            Assert.Equal(bytes, type.Write(message, version));
            using JsonDocument json = JsonDocument.Parse(words[3]);
            Compare(json.RootElement, message, $"{name} {version}");
        }
    }

    /// <summary>On request, this also writes the input of the Java program.</summary>
    [Fact]
    public void Each_version_of_each_message_is_covered_twice()
    {
        (MessageType Type, short Version, int Seed)[] samples =
        [
            .. from type in KafkasMessages()
               from version in Enumerable.Range(type.MinVersion, type.MaxVersion - type.MinVersion + 1)
               where version >= OldestInKafka(type.Name)
               from seed in Enumerable.Range(2 * version, 2)
               select (type, (short)version, seed),
        ];
        if (Environment.GetEnvironmentVariable(InputVariable) is { } path)
            File.WriteAllLines(path, samples.Select(one => InputLine(one.Type, one.Version, one.Seed)));

        Assert.Equal(
            samples.Select(one => $"{one.Type.Name} {one.Version}"), Lines().Select(line => string.Join(' ', line.Split(' ')[..2])));
    }

    private static string InputLine(MessageType type, short version, int seed) =>
        $"{type.Name} {version} {Convert.ToHexString(RandomMessage.Make(type, version, seed, longestArray: 2).Bytes)}";

    private static int OldestInKafka(string message) => message switch
    {
        "ProduceRequest" or "ProduceResponse" => 3,
        "FetchRequest" or "FetchResponse" => 4,
        "ListOffsetsRequest" or "ListOffsetsResponse" => 1,
        _ => 0,
    };

    private static IEnumerable<MessageType> KafkasMessages() => MessageType.All.ExceptBy(
        ((string[])["ReadKey", "ReadKeys", "DescribeWaiting", "Import", "RestartImport"])
            .SelectMany(api => (string[])[$"{api}Request", $"{api}Response"]),
        type => type.Name);

    private static string[] Lines() => File.ReadAllLines(Path.Combine(AppContext.BaseDirectory, "Golden", "messages.txt"));

    private static void Compare(JsonElement json, object? value, string path)
    {
        switch (json.ValueKind)
        {
            case JsonValueKind.Object:
                foreach (JsonProperty property in json.EnumerateObject()) CompareProperty(property, value, path);
                break;
            case JsonValueKind.Array:
                IList list = Assert.IsAssignableFrom<IList>(value);
                Assert.True(json.GetArrayLength() == list.Count, path);
                for (int i = 0; i < list.Count; i++) Compare(json[i], list[i], $"{path}[{i}]");
                break;
            case JsonValueKind.Null:
                Assert.True(value is null, path);
                break;
            default:
                Assert.True(Text(json) == Text(value), $"{path}: Kafka has {Text(json)}, we have {Text(value)}");
                break;
        }
    }

    private static void CompareProperty(JsonProperty property, object? value, string path)
    {
        const string Size = "SizeInBytes";
        string name = char.ToUpperInvariant(property.Name[0]) + property.Name[1..];
        bool isSize = name.EndsWith(Size, StringComparison.Ordinal);
        if (isSize) name = name[..^Size.Length];
        object? ours = value?.GetType().GetProperty(name)?.GetValue(value);
        if (isSize) ours = (ours as Records)?.Length;
        Compare(property.Value, ours, $"{path}.{name}");
    }

    private static string Text(JsonElement json) => json.ValueKind == JsonValueKind.Number
        ? json.GetDouble().ToString(CultureInfo.InvariantCulture)
        : json.ToString();

    private static string Text(object? value) => value switch
    {
        bool flag => flag.ToString(),
        Guid uuid => Convert.ToBase64String(uuid.ToByteArray(bigEndian: true)).TrimEnd('=').Replace('+', '-').Replace('/', '_'),
        ReadOnlyMemory<byte> bytes => Convert.ToBase64String(bytes.Span),
        string text => text,
        null => "null",
        _ => Convert.ToDouble(value, CultureInfo.InvariantCulture).ToString(CultureInfo.InvariantCulture),
    };
}
