using System.Text;
using System.Text.Unicode;

namespace Chronik.Schemas;

/// <summary>The words, strings and symbols of .proto text.</summary>
internal sealed class ProtoTokens(string text)
{
    private int _position;

    /// <summary>Skips white space and comments, and returns the first character of the next token; null at the end.</summary>
    public char? Next => SkipSpaceAndComments() ? text[_position] : null;

    private ReadOnlySpan<char> Rest => text.AsSpan(_position);

    public static bool IsName(string name) => name != "" && !char.IsAsciiDigit(name[0]) && name.All(IsNamePart);

    /// <summary>The content of a string literal. Only bytes that are no readable text become escapes.</summary>
    public static string Escape(byte[] bytes, bool asciiOnly = false)
    {
        bool isText = !asciiOnly && Utf8.IsValid(bytes);
        return string.Concat((isText ? Encoding.UTF8 : Encoding.Latin1).GetString(bytes).Select(next => next switch
        {
            '"' or '\\' => $"\\{next}",
            '\n' => "\\n",
            '\r' => "\\r",
            '\t' => "\\t",
            _ when next < ' ' || (next > '~' && !isText) => "\\" + Convert.ToString(next, 8).PadLeft(3, '0'),
            _ => next.ToString(),
        }));
    }

    /// <summary>Takes a keyword or a symbol, if it is next.</summary>
    public bool TryTake(string token)
    {
        if (Next != token[0] || !Rest.StartsWith(token)) return false;
        bool continues = Rest[token.Length..] is [char after, ..] && (IsNamePart(after) || after == '.');
        if (IsNamePart(token[0]) && continues) return false;
        _position += token.Length;
        return true;
    }

    public void Expect(string token)
    {
        if (!TryTake(token)) throw Expected($"'{token}'");
    }

    public string ReadName()
    {
        if (Next is not { } first || !IsNamePart(first) || char.IsAsciiDigit(first)) throw Expected("a name");
        return TakeWhile(IsNamePart);
    }

    public string ReadDottedName()
    {
        StringBuilder name = new(TryTake(".") ? "." : "");
        name.Append(ReadName());
        while (TryTake(".")) name.Append('.').Append(ReadName());
        // The limit leaves room for a leading dot.
        return name.Length <= ProtoLimits.NameLength + 1 ? name.ToString() : throw Invalid(ProtoLimits.NameTooLong);
    }

    /// <summary>A name or a number, with its sign.</summary>
    public string ReadWord()
    {
        string sign = !TryTake("+") && TryTake("-") ? "-" : "";
        if (Next is not { } first || !(IsNamePart(first) || first == '.')) throw Expected("a value");
        return sign + TakeWhile(next => IsNamePart(next) || next is '.' or '+' or '-');
    }

    public int ReadInteger()
    {
        string word = ReadWord();
        if (ProtoScalars.ParseInteger(word) is { } value && value == (int)value) return (int)value;
        throw Invalid($"Expected a whole number of 32 bits, but found '{word}'.");
    }

    public string ReadText() => new ProtoValue(0, ReadBytes()).Text;

    /// <summary>A string literal, joined with those that follow it.</summary>
    public byte[] ReadBytes()
    {
        if (Next is not ('"' or '\'')) throw Expected("a string");
        List<byte> bytes = [];
        while (Next is '"' or '\'')
        {
            char quote = text[_position++];
            while (true)
            {
                int length = Rest.IndexOfAny(quote, '\\', '\n');
                if (length < 0 || Rest[length] == '\n') throw Invalid("The string has no closing quote.");
                bytes.AddRange(Encoding.UTF8.GetBytes(text, _position, length));
                _position += length;
                if (text[_position++] == quote) break;
                bytes.AddRange(Unescape());
            }
        }

        return [.. bytes];
    }

    public SchemaException Expected(string what)
    {
        if (Next is not { } first) return Invalid($"Expected {what}, but the text ends.");
        string found = IsNamePart(first) ? string.Concat(text.Skip(_position).TakeWhile(IsNamePart)) : $"{Rune.GetRuneAt(text, _position)}";
        return Invalid($"Expected {what}, but found '{ProtoLimits.Excerpt(found)}'.");
    }

    public SchemaException Invalid(string problem)
    {
        ReadOnlySpan<char> before = text.AsSpan(0, _position);
        return new SchemaException($"Line {before.Count('\n') + 1}, column {_position - before.LastIndexOf('\n')}: {problem}");
    }

    private static bool IsNamePart(char next) => char.IsAsciiLetterOrDigit(next) || next == '_';

    private string TakeWhile(Func<char, bool> belongs)
    {
        int start = _position;
        while (Rest is [char next, ..] && belongs(next)) _position++;
        return _position - start <= ProtoLimits.NameLength ? text[start.._position] : throw Invalid(ProtoLimits.NameTooLong);
    }

    private byte[] Unescape()
    {
        if (Rest is [] or [>= '0' and <= '7', ..]) return [(byte)Digits(radix: 8, maxDigits: 3)];
        char kind = text[_position++];
        if (kind is 'x' or 'X') return [(byte)Digits(radix: 16, maxDigits: 2)];
        if ("abfnrtv\\'\"?".IndexOf(kind) is >= 0 and int index) return ["\a\b\f\n\r\t\v\\'\"?"u8[index]];
        if (kind is not ('u' or 'U')) throw Invalid("The string has an unknown escape.");
        int code = Digits(radix: 16, maxDigits: kind == 'u' ? 4 : 8);
        // A high surrogate forms one character with the low surrogate in the next escape.
        if (code is >= 0xD800 and < 0xDC00 && Rest.StartsWith("\\u"))
        {
            _position += 2;
            if (Rune.TryCreate((char)code, (char)Digits(radix: 16, maxDigits: 4), out Rune pair)) code = pair.Value;
        }

        return Rune.IsValid(code) ? Encoding.UTF8.GetBytes(char.ConvertFromUtf32(code)) : throw Invalid("The escape names no character.");
    }

    private int Digits(int radix, int maxDigits)
    {
        int start = _position;
        string digits = TakeWhile(next => _position - start < maxDigits && ProtoScalars.Digit(next) < radix);
        return digits == "" ? throw Invalid("The escape has no digits.") : Convert.ToInt32(digits, radix);
    }

    /// <summary>True if a token follows.</summary>
    private bool SkipSpaceAndComments()
    {
        while (true)
        {
            _position = text.Length - Rest.TrimStart().Length;
            if (Rest is not ['/', '/' or '*', ..]) return !Rest.IsEmpty;
            if (Rest[1] == '/')
            {
                _position += Rest.IndexOfAny('\r', '\n') is >= 0 and int length ? length : Rest.Length;
                continue;
            }

            int end = text.IndexOf("*/", _position + 2, StringComparison.Ordinal);
            _position = end >= 0 ? end + 2 : throw Invalid("The comment has no end.");
        }
    }
}
