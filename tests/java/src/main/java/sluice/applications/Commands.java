package sluice.applications;

import java.util.Scanner;

/** What the JMS applications of TestApplications share. applications_flow_test.go describes their commands. */
final class Commands {
    static final String SOURCE = System.getenv("APP_SOURCE");
    static final String TARGET = System.getenv("APP_TARGET");
    static final int TIMEOUT_MILLIS = 3000;

    interface Handler {
        /** Returns whether the command has succeeded. */
        boolean handle(String command, String body) throws Exception;
    }

    private Commands() {
    }

    /** Returns the router's URL. Each setting is a text around the word URL. */
    static String url(String[] settings) {
        String url = "amqps://localhost:" + System.getenv("APP_PORT");
        for (String setting : settings) {
            url = setting.replace("URL", url);
        }
        return url;
    }

    static void work(String body) throws InterruptedException {
        System.out.println("received " + body);
        if (body.startsWith("slow")) {
            Thread.sleep(2 * TIMEOUT_MILLIS);
        }
    }

    /** Runs all commands on one thread, so that a call that never returns stops the requester. */
    static void serve(Handler handler) {
        for (var input = new Scanner(System.in); input.hasNext();) {
            String command = input.next();
            String body = input.next();
            try {
                if (handler.handle(command, body)) {
                    System.out.println("done " + body);
                }
            } catch (Exception e) {
                System.err.println(body + ": " + e + ", caused by " + e.getCause());
            }
        }
    }
}
