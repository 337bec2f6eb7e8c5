using System.Text.Json;
using Chronik.Model;

namespace Chronik.Cli;

/// <summary>Reads the JSON of Kafka's plans for moving partitions.</summary>
internal static class MovePlan
{
    public const string Example = """{"partitions":[{"topic":"orders","partition":0,"replicas":[1,2,3]}]}""";

    /// <param name="file">- for the input.</param>
    /// <exception cref="CommandException">The file cannot be read, or is not a plan.</exception>
    public static async Task<Dictionary<TopicPartition, IReadOnlyList<int>>> ReadAsync(Session session, string file)
    {
        try
        {
            using JsonDocument plan = JsonDocument.Parse(await session.ReadTextAsync(file));
            return Read(plan.RootElement);
        }
        catch (JsonException e)
        {
            throw new CommandException($"--plan {file}: line {e.LineNumber + 1} is not JSON. A plan looks like {Example}", ExitCodes.Usage);
        }
        catch (FormatException e)
        {
            throw new CommandException($"--plan {file}: {e.Message}. A plan looks like {Example}", ExitCodes.Usage);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or InvalidOperationException)
        {
            throw new CommandException($"--plan {file}: {e.Message}", ExitCodes.Usage);
        }
    }

    private static Dictionary<TopicPartition, IReadOnlyList<int>> Read(JsonElement plan)
    {
        RequireOnly(plan, "version", "partitions");
        if (plan.TryGetProperty("version", out JsonElement version) && Number(version, "version") != 1)
            throw new FormatException("\"version\" must be 1");
        Dictionary<TopicPartition, IReadOnlyList<int>> moves = [];
        foreach (JsonElement move in Items(plan, "partitions"))
        {
            RequireOnly(move, "topic", "partition", "replicas", "log_dirs");
            if (Field(move, "topic") is not { ValueKind: JsonValueKind.String } topic) throw new FormatException("\"topic\" must be text");
            TopicPartition key = new(topic.GetString()!, Number(Field(move, "partition"), "partition"));
            if (move.TryGetProperty("log_dirs", out _) && Items(move, "log_dirs").Any(folder => folder.ToString() != "any"))
                throw new FormatException($"{key}: \"log_dirs\" may only have \"any\"");
            if (!moves.TryAdd(key, [.. Items(move, "replicas").Select(id => Number(id, "replicas"))]))
                throw new FormatException($"{key} is named twice");
        }

        return moves;
    }

    private static void RequireOnly(JsonElement part, params string[] fields)
    {
        if (part.ValueKind != JsonValueKind.Object) throw new FormatException("the plan and each move must be an object in { }");
        if (part.EnumerateObject().Select(field => field.Name).Except(fields).FirstOrDefault() is { } unknown)
            throw new FormatException($"the field \"{unknown}\" is unknown");
    }

    private static JsonElement Field(JsonElement part, string name) =>
        part.TryGetProperty(name, out JsonElement value) ? value : throw new FormatException($"\"{name}\" is missing");

    private static JsonElement[] Items(JsonElement part, string name) =>
        Field(part, name) is { ValueKind: JsonValueKind.Array } list && list.GetArrayLength() > 0
            ? [.. list.EnumerateArray()]
            : throw new FormatException($"\"{name}\" must be a list that is not empty");

    private static int Number(JsonElement value, string name) =>
        value.ValueKind == JsonValueKind.Number && value.TryGetInt32(out int number) && number >= 0
            ? number
            : throw new FormatException($"\"{name}\" takes only whole numbers from 0 on");
}
