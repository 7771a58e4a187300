package sluice.runner;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.net.Socket;
import java.nio.charset.StandardCharsets;

/** A connection from the Go test. Both sides send lines of tab-separated fields. */
final class Driver {
    private final BufferedReader in;
    private final PrintWriter out;

    Driver(Socket socket) throws IOException {
        in = new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8));
        out = new PrintWriter(socket.getOutputStream(), true, StandardCharsets.UTF_8);
    }

    String[] read() throws IOException {
        String line = in.readLine();
        if (line == null) {
            throw new IOException("the test has ended");
        }
        return line.split("\t", -1);
    }

    void write(String... fields) {
        out.println(String.join("\t", fields).replace('\n', ' '));
    }

    /** Asks the test to do something, and returns its answer. */
    String call(String... fields) throws IOException {
        write(fields);
        return read()[0];
    }
}
