using System.Text;

namespace Chronik.Schemas;

/// <summary>Prints a file as .proto text. Each message keeps its index, because records name it by that.</summary>
/// <remarks>
/// A map or group field implicitly declares a message, here called inline, which takes an index too. So the messages of a scope wait in the
/// queue <c>pending</c>, and those with a lower index are printed before such a field.
/// </remarks>
internal sealed class ProtoPrinter(ProtoNames names, bool normalize)
{
    private readonly ProtoLayout _text = new();

    /// <summary>The map entries and groups that their fields declare.</summary>
    private readonly HashSet<ProtoMessage> _inline = [];

    public string Print(ProtoFile file)
    {
        _text.Add($"syntax = \"{(file.IsProto3 ? "proto3" : "proto2")}\";");
        if (file.Name != "") _text.Line($"package {file.Name};");
        _text.Section(Sorted(file.Imports, import => import.Path).OrderBy(import => import.Modifier, StringComparer.Ordinal), Import);
        Options(file);
        Queue<ProtoMessage> pending = MarkInlineAndQueue(file);
        bool hasGroups = file.Extensions.Exists(IsInline);
        if (hasGroups) Extensions(file, pending);
        Types(file, pending);
        if (!hasGroups) Extensions(file, pending);
        _text.Section(file.Services, service => Declaration("service", service, () => _text.Section(service.Methods, Method)));
        _text.Add("\n");
        return _text.ToString();
    }

    private IEnumerable<T> Sorted<T>(IEnumerable<T> items, Func<T, string> key) =>
        normalize ? items.OrderBy(key, StringComparer.Ordinal) : items;

    private IEnumerable<T> Sorted<T>(IEnumerable<T> items, Func<T, long> key) => normalize ? items.OrderBy(key) : items;

    private string Spell(ProtoNode type, ProtoNode user) => normalize ? $".{type.FullName}" : names.ShortNameOf(type, user);

    private string TypeOf(ProtoField field) => field.NamedType is { } type ? Spell(type, field) : field.TypeName;

    private bool IsInline(ProtoField field) => field.Message?.Owner == field && _inline.Contains(field.Message);

    private void Import(ProtoImport import) => _text.Line($"import {import.Modifier}".TrimEnd() + $" {ProtoLayout.Quote(import.Path)};");

    private void Options(ProtoNode node) => _text.Section(Sorted(node.Options, option => option.Name), _text.Statement);

    private void Member(string text, List<ProtoOption> options, string end = ";")
    {
        _text.Line(text);
        _text.InBrackets([.. Sorted(options, option => option.Name)]);
        _text.Add(end);
    }

    private void Declaration(string keyword, ProtoNode node, Action content)
    {
        _text.Line($"{keyword} {node.Name}");
        Body(node, content);
    }

    private void Body(ProtoNode node, Action? content) => _text.Block(" {", () =>
    {
        if (node is ProtoMessage message) Reserved(message.Reserved, ProtoField.MaxNumber);
        if (node is ProtoEnum type) Reserved(type.Reserved, int.MaxValue);
        Options(node);
        content?.Invoke();
    });

    // Java clients count only the map entries that the text declares with the keyword message. Such an entry is not made inline if an
    // ordinary message follows it, because that message's index would change. The normalized text makes all entries inline.
    private Queue<ProtoMessage> MarkInlineAndQueue(ProtoScope scope)
    {
        int lastOrdinary = normalize ? -1 : scope.Messages.FindLastIndex(message => message.Owner is null);
        foreach ((int index, ProtoMessage message) in scope.Messages.Index())
        {
            bool shiftsAnother = message.IsSpelledOut && index < lastOrdinary;
            if (message.Owner is not null && !shiftsAnother) _inline.Add(message);
        }

        return new Queue<ProtoMessage>(scope.Messages);
    }

    /// <summary>Prints the messages whose index is lower than that of the map entries and groups which these fields declare.</summary>
    private void MessagesBefore(IEnumerable<ProtoField> fields, Queue<ProtoMessage> pending)
    {
        int inlineLeft = fields.Count(IsInline);
        while (inlineLeft > 0)
        {
            ProtoMessage next = pending.Dequeue();
            if (_inline.Contains(next)) inlineLeft--;
            else Type(next);
        }
    }

    private void Types(ProtoScope scope, Queue<ProtoMessage> pending) => _text.Section<ProtoNode>([.. pending, .. scope.Enums], Type);

    private void Type(ProtoNode type)
    {
        if (type is ProtoMessage message) Declaration("message", type, () => Members(message));
        else Declaration("enum", type, () => Values((ProtoEnum)type));
    }

    private void Members(ProtoMessage message)
    {
        Queue<ProtoMessage> pending = MarkInlineAndQueue(message);
        _text.Section(Sorted(message.Fields.Where(field => field.Oneof is null), field => field.Number), field =>
        {
            MessagesBefore([field], pending);
            Field(field);
        });
        _text.Section(Sorted(message.Oneofs, oneof => oneof.Fields.Min(field => field.Number)), oneof =>
        {
            MessagesBefore(oneof.Fields, pending);
            Declaration("oneof", oneof, () => Fields(oneof.Fields));
        });
        IEnumerable<ProtoRange> ranges = Sorted(message.ExtensionRanges, range => range.First);
        _text.Section(ranges, range => Member($"extensions {Range(range, ProtoField.MaxNumber)}", range.Options));
        Extensions(message, pending);
        Types(message, pending);
    }

    private void Extensions(ProtoScope scope, Queue<ProtoMessage> pending) =>
        _text.Section(scope.Extensions.GroupBy(field => field.Extendee!), fields =>
        {
            MessagesBefore(fields, pending);
            _text.Line($"extend {Spell(fields.Key, scope)}");
            _text.Block(" {", () => Fields(fields));
        });

    private void Fields(IEnumerable<ProtoField> fields) => _text.Section(Sorted(fields, field => field.Number), Field);

    private void Field(ProtoField field)
    {
        List<ProtoOption> options = [.. field.Options];
        if (field.Default is not null) options.Add(field.Default);
        if (field.JsonName != ProtoField.CamelCase(field.Name))
            options.Add(new("json_name", Bytes: Encoding.UTF8.GetBytes(field.JsonName!)));
        string label = field.Label == ProtoLabel.None ? "" : $"{ProtoScalars.Keyword(field.Label)} ";
        if (field is { Type: ProtoType.Group, Message: { } group })
        {
            Member($"{label}group {group.Name} = {field.Number}", options, end: "");
            Body(group, () => Members(group));
            return;
        }

        string type = IsInline(field) ? $"map<{string.Join(", ", field.Message!.Fields.Select(TypeOf))}>" : label + TypeOf(field);
        Member($"{type} {field.Name} = {field.Number}", options);
    }

    // The first value of a proto3 enum must be 0, so negative values sort last.
    private void Values(ProtoEnum type)
    {
        foreach (ProtoEnumValue value in Sorted(Sorted(type.Values, value => value.Name), value => (uint)value.Number))
            Member(FormattableString.Invariant($"{value.Name} = {value.Number}"), value.Options);
    }

    private void Reserved(ProtoReserved reserved, int max)
    {
        foreach (ProtoRange range in Sorted(reserved.Ranges, range => range.First)) _text.Line($"reserved {Range(range, max)};");
        foreach (string name in Sorted(reserved.Names, name => name)) _text.Line($"reserved {ProtoLayout.Quote(name)};");
    }

    private static string Range(ProtoRange range, int max)
    {
        if (range.First == range.Last) return FormattableString.Invariant($"{range.First}");
        return FormattableString.Invariant($"{range.First} to {(range.Last == max ? "max" : range.Last)}");
    }

    private void Method(ProtoMethod method)
    {
        _text.Line($"rpc {method.Name} ({Argument(method.Input)}) returns ({Argument(method.Output)})");
        if (method.Options.Count > 0) Body(method, null);
        _text.Add(";");

        // For protoc, a method hides a message of the same name.
        string Argument(ProtoArgument argument)
        {
            ProtoMessage type = names.ResolveMessage(argument.TypeName, method);
            bool isHidden = ((ProtoService)method.Parent!).Members.ContainsKey(type.Name);
            return (argument.IsStream ? "stream " : "") + (isHidden ? $".{type.FullName}" : Spell(type, method));
        }
    }
}
