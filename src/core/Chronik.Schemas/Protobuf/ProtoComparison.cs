namespace Chronik.Schemas;

/// <summary>Finds the changes that Confluent's registry counts as incompatible. Its rules name a change from writer to reader.</summary>
internal sealed class ProtoComparison(Comparison comparison)
{
    private const string KeepType = "Keep the old type, or add a field with a new number.";

    private readonly List<Incompatibility> _problems = [];
    private readonly HashSet<(ProtoScope, ProtoScope)> _seen = [];
    private readonly Queue<(ProtoScope, ProtoScope)> _pending = [];
    private int _steps;

    public List<Incompatibility> Compare(ProtoFile readerFile, ProtoFile writerFile)
    {
        if (readerFile.Name != writerFile.Name)
            Report("PACKAGE_CHANGED", readerFile, Differs("package", $"'{readerFile.Name}'", $"'{writerFile.Name}'"), "Keep the old one.");
        EnqueuePair(readerFile, writerFile);
        while (_problems.Count < SchemaLimits.Problems && _pending.TryDequeue(out (ProtoScope Reader, ProtoScope Writer) pair))
        {
            PausePoint.Pass();
            _steps += 1 + Math.Max(pair.Reader.Members.Count, pair.Writer.Members.Count);
            if (_steps > SchemaLimits.ComparisonSteps)
                throw new SchemaException($"The comparison takes more than the limit of {SchemaLimits.ComparisonSteps} steps.");
            CompareMessages(pair.Reader, pair.Writer);
            if (pair is not (ProtoMessage reader, ProtoMessage writer)) continue;
            CompareFields(reader, writer);
            foreach (ProtoOneof oneof in reader.Oneofs) CheckJoinedFields(oneof, writer);
            foreach (ProtoOneof oneof in writer.Oneofs) CheckLostChoices(reader, oneof);
        }

        return _problems;
    }

    private void EnqueuePair(ProtoScope reader, ProtoScope writer)
    {
        if (reader != writer && _seen.Add((reader, writer))) _pending.Enqueue((reader, writer));
    }

    private void CompareMessages(ProtoScope reader, ProtoScope writer)
    {
        // The messages of maps and groups are compared through the fields that own them.
        foreach (ProtoMessage message in writer.Messages.Where(message => message is { IsMapEntry: false, Owner: null }))
        {
            if (reader.Members.GetValueOrDefault(message.Name) is ProtoMessage match) EnqueuePair(match, message);
            else ReportMissing("MESSAGE_REMOVED", message, "message", "Declare it in a schema of its own, and import that.");
        }
    }

    private void CompareFields(ProtoMessage reader, ProtoMessage writer)
    {
        foreach (ProtoField field in writer.Fields)
        {
            if (reader.ByNumber.TryGetValue(field.Number, out ProtoField? match)) CompareField(match, field, match);
            else if (field.Label == ProtoLabel.Required)
                ReportMissing("REQUIRED_FIELD_REMOVED", field, "required field", "Make it optional.");
        }

        string advice = comparison.IsReaderNew ? "Make it optional." : "Keep the field.";
        foreach (ProtoField field in reader.Required.Where(field => !writer.ByNumber.ContainsKey(field.Number)))
            Report("REQUIRED_FIELD_ADDED", field,
                $"The field is required in {comparison.Reader}, but {comparison.Writer} lacks it.", advice);
    }

    private void CompareField(ProtoField reader, ProtoField writer, ProtoField reportAt)
    {
        if (reader.IsMap && writer.IsMap)
        {
            foreach ((ProtoField read, ProtoField written) in reader.Message!.Fields.Zip(writer.Message!.Fields))
                CompareField(read, written, reportAt);
        }
        else if (TypeRule(reader, writer) is { } rule)
        {
            Report(rule, reportAt, Differs($"type of field {reportAt.Number}", Describe(reader), Describe(writer)), KeepType);
        }
        else if (reader.Message is not null)
        {
            EnqueuePair(reader.Message, writer.Message!);
        }
        else if (reader.IsNumeric && reader.Label != writer.Label && reader.Label > ProtoLabel.None && writer.Label > ProtoLabel.None)
        {
            string problem = Differs("field", ProtoScalars.Keyword(reader.Label), ProtoScalars.Keyword(writer.Label));
            Report("FIELD_NUMERIC_LABEL_CHANGED", reportAt, problem, "Keep the old label, or add a field with a new number.");
        }
    }

    private static string? TypeRule(ProtoField reader, ProtoField writer)
    {
        if (reader.IsMap != writer.IsMap) return "FIELD_KIND_CHANGED";
        bool areScalars = reader.Message is null && writer.Message is null;
        if (Family(reader.Type) != Family(writer.Type)) return areScalars ? "FIELD_SCALAR_KIND_CHANGED" : "FIELD_KIND_CHANGED";
        return reader.Message?.LocalName == writer.Message?.LocalName ? null : "FIELD_NAMED_TYPE_CHANGED";
    }

    /// <summary>Types of one family read each other's bytes.</summary>
    private static ProtoType Family(ProtoType type) => type switch
    {
        ProtoType.Int32 or ProtoType.UInt32 or ProtoType.UInt64 or ProtoType.Bool or ProtoType.Enum => ProtoType.Int64,
        ProtoType.SInt32 => ProtoType.SInt64,
        ProtoType.SFixed32 => ProtoType.Fixed32,
        ProtoType.SFixed64 => ProtoType.Fixed64,
        ProtoType.String => ProtoType.Bytes,
        _ => type,
    };

    private static string Describe(ProtoField field) => field.IsMap ? "a map" : field.NamedType?.FullName ?? field.TypeName;

    /// <summary>Reports a oneof of the reader with two fields that the writer can set at the same time.</summary>
    private void CheckJoinedFields(ProtoOneof oneof, ProtoMessage writer)
    {
        IEnumerable<ProtoField> written =
            oneof.Fields.Select(field => writer.ByNumber.GetValueOrDefault(field.Number)).OfType<ProtoField>();
        ProtoField[] independent = [.. written.DistinctBy(field => (ProtoNode?)field.Oneof ?? field)];
        if (independent is not [ProtoField first, ProtoField second, ..]) return;
        string rule =
            independent.Count(field => field.Oneof is null) > 1 ? "MULTIPLE_FIELDS_MOVED_TO_ONEOF" : "FIELD_MOVED_TO_EXISTING_ONEOF";
        string problem =
            $"Data of {comparison.Writer} can have both '{first.Name}' and '{second.Name}', but {comparison.Reader} keeps only one.";
        Report(rule, oneof, problem, "Leave the fields where they were.");
    }

    /// <summary>Reports the fields of a writer's oneof that the reader lacks. A oneof that is missing as a whole is allowed.</summary>
    private void CheckLostChoices(ProtoMessage reader, ProtoOneof oneof)
    {
        ProtoOneof? match = reader.Members.GetValueOrDefault(oneof.Name) as ProtoOneof;
        if (match is null && !oneof.Fields.Exists(field => reader.ByNumber.ContainsKey(field.Number))) return;
        string advice = comparison.IsReaderNew ? "Keep it in the oneof." : "Put it outside the oneof.";
        foreach (ProtoField field in oneof.Fields.Where(field => !reader.ByNumber.ContainsKey(field.Number)))
            Report("ONEOF_FIELD_REMOVED", field, $"In {comparison.Reader}, '{oneof.Name}' lacks this field.", advice);
    }

    private string Differs(string what, string reader, string writer) =>
        $"The {what} is {reader} in {comparison.Reader}, but {writer} in {comparison.Writer}.";

    private void ReportMissing(string rule, ProtoNode node, string what, string adviceIfAdded) =>
        Report(rule, node, $"The {what} is missing in {comparison.Reader}.", comparison.IsReaderNew ? "Keep it." : adviceIfAdded);

    private void Report(string rule, ProtoNode node, string problem, string advice)
    {
        if (_problems.Count < SchemaLimits.Problems)
            _problems.Add(new(rule, node is ProtoFile ? "package" : node.LocalName, problem, advice));
    }
}
