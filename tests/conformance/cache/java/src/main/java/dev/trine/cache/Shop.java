package dev.trine.cache;

import jakarta.servlet.http.HttpSession;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.event.EventListener;
import org.springframework.session.events.SessionExpiredEvent;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** A web application that keeps its sessions in the cache. */
@SpringBootApplication
@RestController
public class Shop {
    private final Set<String> expired = ConcurrentHashMap.newKeySet();

    @GetMapping("/visit")
    String visit(HttpSession session) {
        Integer visits = (Integer) session.getAttribute("visits");
        session.setAttribute("visits", visits == null ? 1 : visits + 1);
        return session.getAttribute("visits").toString();
    }

    /** Lets the session end after a second without requests. */
    @GetMapping("/leave")
    String leave(HttpSession session) {
        session.setMaxInactiveInterval(1);
        return session.getId();
    }

    @EventListener
    void ended(SessionExpiredEvent event) {
        expired.add(event.getSessionId());
    }

    boolean hasExpired(String session) {
        return expired.contains(session);
    }
}
