using System.Text;

namespace Chronik.Cli;

/// <summary>The input and output of a command. Results go to the output; all other messages go to the errors.</summary>
internal sealed class Terminal : IDisposable
{
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false);

    private readonly StreamWriter _text;
    private readonly TextWriter _errors;

    public Terminal(Stream input, Stream output, TextWriter errors)
    {
        Input = input;
        Output = output;
        _errors = errors;
        Errors = new EscapingWriter(errors) { NewLine = "\n" };
        _text = new StreamWriter(output, Utf8, leaveOpen: true) { NewLine = "\n" };
    }

    public Stream Input { get; }

    /// <summary>For records, which may contain any bytes.</summary>
    public Stream Output { get; }

    /// <summary>Writes text to the same output. Programs get it unchanged, because it may be JSON or a schema.</summary>
    public TextWriter Text => field ??= IsOutputRead ? new EscapingWriter(_text) { NewLine = "\n" } : _text;

    public TextWriter Errors { get; }

    /// <summary>True if the user types the input.</summary>
    public bool IsInputTyped { get; init; }

    /// <summary>True if the output is a terminal. The command then prints tables with headings.</summary>
    public bool IsOutputRead { get; init; }

    /// <summary>True if the errors go to a terminal. Only then does the command show its progress.</summary>
    public bool AreErrorsSeen { get; init; }

    public CommandSource Source { get; init; }

    /// <summary>Reads an environment variable.</summary>
    public Func<string, string?> Variables { get; init; } = Environment.GetEnvironmentVariable;

    /// <summary>True if a person sees a question, and can answer it.</summary>
    public bool CanAsk => IsInputTyped && AreErrorsSeen;

    /// <summary>Reads a line that the terminal does not show. Null reads it from <see cref="Input"/>.</summary>
    private Func<string>? ReadHidden { get; init; }

    private StreamReader Answers => field ??= new StreamReader(Input, Utf8, leaveOpen: true);

    /// <summary>Reads a file that the user has named; - is the input.</summary>
    /// <exception cref="FormatException">The file is no text.</exception>
    public string ReadText(string file, int maxLength = int.MaxValue) =>
        TextInput.Read(file == "-" ? Input : File.OpenRead(file), maxLength: maxLength, leaveOpen: file == "-");

    private Utf8CodePage? CodePage { get; init; }

    public static Terminal OfProcess()
    {
        Utf8CodePage? codePage = Utf8CodePage.Switch(); // First: Console.Error keeps the encoding that it was created with.
        return new Terminal(StandardStreams.OpenInput(), StandardStreams.OpenOutput(), Console.Error)
        {
            IsInputTyped = !Console.IsInputRedirected,
            IsOutputRead = !Console.IsOutputRedirected,
            AreErrorsSeen = !Console.IsErrorRedirected,
            ReadHidden = ReadKeys,
            Source = CommandSources.OfProcess(),
            CodePage = codePage,
        };
    }

    public void Warn(string text) => Errors.WriteLine($"chronik: warning: {text}");

    /// <summary>Writes over the last line of the errors.</summary>
    public void Overwrite(string text) => _errors.Write($"\r{text}");

    /// <summary>Returns the line that the user types; empty at the end of the input.</summary>
    public string Ask(string question)
    {
        Text.Flush();
        Errors.Write(question);
        return Answers.ReadLine() ?? "";
    }

    public string AskSecret(string question)
    {
        if (ReadHidden is null) return Ask(question);
        Errors.Write(question);
        string secret = ReadHidden();
        Errors.WriteLine();
        return secret;
    }

    public void Dispose()
    {
        try
        {
            _text.Dispose();
        }
        catch (IOException)
        {
            // Only a failed command still has unwritten text here. A successful one has already flushed it.
        }

        CodePage?.Dispose();
    }

    private static string ReadKeys()
    {
        StringBuilder typed = new();
        while (Console.ReadKey(intercept: true) is { Key: not ConsoleKey.Enter } key)
        {
            if (key.Key == ConsoleKey.Backspace) typed.Length = Math.Max(0, typed.Length - 1);
            else if (!char.IsControl(key.KeyChar)) typed.Append(key.KeyChar);
        }

        return typed.ToString();
    }
}
