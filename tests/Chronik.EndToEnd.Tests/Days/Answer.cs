using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Chronik.EndToEnd.Tests.Days;

/// <summary>The result of a step: its exit code or HTTP status, and each value of its JSON under a path such as $.nodes[0].id.</summary>
internal sealed class Answer(Dictionary<string, string> values)
{
    public const string Code = "code";

    private const string Separator = " = ";

    private static readonly JsonSerializerOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public IReadOnlyDictionary<string, string> Values => values;

    public IEnumerable<string> Lines => values.Select(pair => pair.Key + Separator + pair.Value);

    public string this[string path] => values.GetValueOrDefault(path, "absent");

    public static Answer Parse(IEnumerable<string> lines) =>
        new(lines.Select(line => line.Split(Separator, 2)).ToDictionary(parts => parts[0], parts => parts[1]));

    /// <param name="json">One document in each line. Their paths begin with $, $2, $3 and so on.</param>
    public static Answer Of(int code, string json = "")
    {
        Answer answer = new(new() { [Code] = $"{code}" });
        JsonNode?[] documents =
        [
            .. json.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line))
                .Where(document => !IsProgress(document)),
        ];
        if (documents.Length > 0) answer.Add("documents", documents.Length);
        foreach ((int index, JsonNode? document) in documents.Index()) answer.Add(index == 0 ? "$" : $"${index + 1}", document);
        return answer;
    }

    public bool Includes(Answer other) => other.Values.All(pair => this[pair.Key] == pair.Value);

    public override string ToString() => string.Join('\n', Lines);

    // The number of these lines depends on the machine's speed.
    private static bool IsProgress(JsonNode? document) => document is JsonObject line && (bool?)line["ended"] == false;

    private void Add(string path, JsonNode? node)
    {
        if (node is JsonObject fields)
        {
            foreach ((string name, JsonNode? value) in fields) Add($"{path}.{name}", value);
        }
        else if (node is JsonArray items)
        {
            Add($"{path}.length", items.Count);
            foreach ((int index, JsonNode? item) in items.Index())
            {
                // An item goes by its name if it has one, so that a new setting does not move all later ones.
                string key = $"{index}";
                if (item is JsonObject named && named["name"] is { } name)
                {
                    key = name.ToString();
                    named.Remove("name");
                }

                Add($"{path}[{key}]", item);
            }
        }
        else
        {
            values.Add(path, node?.ToJsonString(Readable) ?? "null");
        }
    }
}
